// The JSON format of a snapshot, or "picture": everything that the page renders. The plugin writes it in ui/snapshot.go, and
// the local development server (the command "./holdfast local") in WebUiLock.java. Times are RFC 3339 strings.
// An optional field is absent if it is empty or false.

/**
 * @typedef {object} Snapshot One line of the stream `pictures?namespace=`. One is sent after each change, and each second.
 * @property {string} now the time by the API server's clock. It does not advance while the snapshot is stale
 * @property {boolean} [old] whether the snapshot is stale, because a watch is failing
 * @property {string[]} [notes] what the snapshot lacks, or why it is stale
 * @property {string} [operatorAwaySince] the last renewal of the operator's Lease; absent unless the operator is down
 * @property {Record<string, Lock | null>} [locks] all locks by namespace/name; null if a lock is unchanged since the previous line.
 * The field is absent until the locks and their pods were read
 */

/**
 * @typedef {object} Lock
 * @property {string} namespace
 * @property {string} name
 * @property {string} created
 * @property {string} mode
 * @property {number} slots how many pods may hold it
 * @property {string} leaseDuration
 * @property {string} [lockDelay]
 * @property {boolean} [suspend] whether spec.suspend is set in this cluster
 * @property {Group} group
 * @property {string} [why]
 * @property {string} [next] a suggested command to run next
 * @property {number} standby how many pods can take over, in all clusters
 * @property {Verdict[]} pods sorted by state, then by name
 * @property {boolean} [podsUnknown] whether the pods could not be read
 * @property {string} [preferred] the text of the Preferred condition, if the lock has spec.prefer
 * @property {Term[]} holders the current terms in all clusters
 * @property {boolean} [holderUnknown] whether a pod may hold it although `holders` is empty
 * @property {string} [freeSince] since when the lock has had no holder
 * @property {string} [pausedSince] absent until the operator has confirmed the pause
 * @property {Term[]} turns the recent terms, oldest first
 * @property {number} transitions how many terms have begun in this cluster
 * @property {{of: number, withoutOwner: number[], restless: number[]}} [shards] only in mode Shards
 * @property {{nodeSet?: string, votes?: string, quorum?: number, nodes?: {name: string, state: string, reason?: string}[]}} redis
 * @property {Sharing} [sharing] absent unless several clusters share the lock
 */

/**
 * @typedef {"needs-you" | "fine" | "idle"} Group
 * @typedef {"holds" | "ready" | "waits" | "paused" | "starts" | "cannot" | "off" | "ended"} State
 */

/**
 * @typedef {object} Verdict Why a pod does or does not hold the lock.
 * @property {string} pod
 * @property {State} state
 * @property {string} why
 * @property {boolean} [needsPerson]
 * @property {string} [node]
 * @property {string} [rankText]
 * @property {string} [handOver] the command that hands the lock over to this pod, or away from it if it is a holder
 */

/**
 * @typedef {object} Term The period in which one pod holds a lock with one fencing token.
 * @property {string} pod the holder's name, in the form pod.cluster for a pod of another cluster
 * @property {string} [cluster] absent unless several clusters share the lock
 * @property {number} [slot] the slot or shard number; absent if the lock allows only one holder
 * @property {number} fencingToken
 * @property {string} [since]
 * @property {string} [until] absent while the pod holds the lock
 * @property {string} [ended] why the term ended, such as HandedOver. Newer operators may write other values
 * @property {string} [message]
 * @property {number} [gapSeconds] how long the slot had no holder before this term; absent if that is not known
 */

/**
 * @typedef {object} Sharing The state of a lock that several clusters share.
 * @property {string} here the name of this cluster
 * @property {{name: string, candidates: number, role: string, handOver?: string}[]} clusters empty without a Redis quorum
 * @property {boolean} [blind] whether the other clusters' state is unknown, so that one may hold or pause the lock
 * @property {string[]} [faults]
 * @property {string} [pendingHandOver] why a hand-over to a cluster has not happened
 */

/**
 * Parses a timestamp to epoch milliseconds. Returns -Infinity for a missing one, which Go writes as the year 1.
 * @param {string | undefined} text
 */
export const parseTime = (text) => (text && !text.startsWith("0001-") ? Date.parse(text) : -Infinity);

/** @param {Lock} lock */
export const lockKey = ({ namespace, name }) => `${namespace}/${name}`;

/** @param {Lock} lock */
export const isMutex = (lock) => lock.mode === "Mutex";

/** @param {Term} term */
export const slotOf = (term) => term.slot ?? 0;
