// What the page draws. The plugin writes it in ui/picture.go, and ./holdfast local in ShownLock.java.
// Times are texts as in Kubernetes. An optional field is absent if it is empty or false.

/**
 * @typedef {object} Snapshot One line of the stream `pictures?namespace=`. A line comes after each change, and each second.
 * @property {string} now by the API server's clock. It stands still while the picture is old
 * @property {boolean} [old] whether a watch is broken
 * @property {string[]} [notes] what is missing from the picture, or why the picture is old
 * @property {string} [operatorAwaySince]
 * @property {Record<string, Lock | null>} [locks] all locks by namespace/name; null if a lock is as in the line before.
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
 * @property {boolean} [suspend] whether this cluster asks for a pause
 * @property {Group} group
 * @property {string} [why]
 * @property {string} [next] the command that helps
 * @property {number} standby how many pods can take over, in all clusters
 * @property {Verdict[]} pods sorted by state, then by name
 * @property {boolean} [podsUnknown] whether the pods could not be read
 * @property {boolean} [forJobs] whether a pod belongs to a Job
 * @property {string} [preferred] whether the best pod holds a lock with prefer
 * @property {Term[]} holders in all clusters
 * @property {boolean} [holderUnknown] whether a pod may hold it although `holders` is empty
 * @property {string} [freeSince] the start of the present time without a holder
 * @property {string} [pausedSince] absent until the operator has proved the pause
 * @property {Term[]} turns newest last
 * @property {number} transitions
 * @property {{of: number, withoutOwner: number[], restless: number[]}} [shards] only in mode Shards
 * @property {{nodeSet?: string, votes?: string, quorum?: number, nodes?: {name: string, state: string, reason?: string}[]}} redis
 * @property {Sharing} [sharing] absent unless clusters share the lock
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
 * @property {string} [handOver] a command
 */

/**
 * @typedef {object} Term The time in which a pod holds a lock with one token.
 * @property {string} pod pod.cluster for a pod of another cluster
 * @property {string} [cluster] absent unless clusters share the lock
 * @property {number} [slot] absent if the lock has one holder. In mode Shards, it is the shard
 * @property {number} fencingToken
 * @property {string} [since]
 * @property {string} [until] absent while the pod holds the lock
 * @property {string} [ended] a word such as HandedOver. Later operators may know more words
 * @property {string} [message]
 * @property {number} [gapSeconds] for how long nobody held the slot before; absent if that is not known
 * @property {boolean} [afterPause] whether that gap was wanted
 */

/**
 * @typedef {object} Sharing
 * @property {string} here the name of this cluster
 * @property {{name: string, candidates: number, role: string, handOver?: string}[]} clusters empty while too few nodes answer
 * @property {boolean} [blind] whether another cluster may hold or pause the lock unseen
 * @property {boolean} [pausedElsewhere]
 * @property {string[]} [faults]
 * @property {string} [pendingHandOver] why a hand-over to a cluster has not happened
 */

/** An absent time is before all others. Go writes it as the year 1. @param {string | undefined} text */
export const parseTime = (text) => (text && !text.startsWith("0001-") ? Date.parse(text) : -Infinity);

/** @param {Lock} lock */
export const lockKey = ({ namespace, name }) => `${namespace}/${name}`;

/** @param {Lock} lock */
export const isMutex = (lock) => lock.mode === "Mutex";

/** @param {Term} term */
export const slotOf = (term) => term.slot ?? 0;

/** @param {Verdict} verdict */
export const isActivePod = ({ state }) => state !== "off" && state !== "ended";
