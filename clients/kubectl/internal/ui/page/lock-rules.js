// Whether a lock needs a person. This is rules/lock.go of the plugin; testdata/examples.json tests both.

/** @import { Lock, NodeSet, Pod } from "./objects.js" */
/** @import { ShardMap } from "./shards.js" */
/** @import { Reason, State, Verdict } from "./pod-rules.js" */
import { condition, elsewhere, holders, isMutex, isPaused, isShards, report, SIDECAR, shardCount, time } from "./objects.js";
import { judge, TIME_TO_SHOW, TIME_TO_START } from "./pod-rules.js";
import { preferred, prefers } from "./prefer.js";
import { restless, shardMap, shardsHave, shardsText, withoutOwner } from "./shards.js";
import {
  clusters,
  disagreement,
  freeSince,
  here,
  isBlind,
  noStandby,
  otherCandidates,
  pausedBy,
  standbyElsewhere,
} from "./sharing.js";
import { ago, compare, count, millisOf, withDetail } from "./words.js";

/**
 * @typedef {object} Situation What is known about a lock.
 * @property {Lock} lock
 * @property {Pod[]} [pods] those of its namespace that name the lock
 * @property {boolean} [podsUnknown] whether the pods could not be read
 * @property {NodeSet} [nodeSet] absent if it is missing, or could not be read
 */

/**
 * @typedef {"needs-you" | "fine" | "idle"} Group
 * @typedef {{group: Group, why?: string, next?: string}} Outcome
 * @typedef {Outcome & {standby: number, pods: Verdict[], shards?: ShardMap}} Assessment
 * @typedef {Situation & {pods: Pod[], living: Verdict[], now: number}} Assessed
 */

/** @type {State[]} */
const ORDER = ["holds", "ready", "waits", "paused", "starts", "cannot", "off", "ended"];

/** @param {Verdict} verdict */
export const isLiving = ({ state }) => state !== "off" && state !== "ended";

/** @param {Situation} situation @param {number} now @returns {Assessment} */
export function assess(situation, now) {
  const pods = situation.pods ?? [];
  const verdicts = pods
    .map((pod) => judge(situation.lock, pod, now))
    .sort((one, other) => ORDER.indexOf(one.state) - ORDER.indexOf(other.state) || compare(one.pod, other.pod));
  const assessed = { ...situation, pods, living: verdicts.filter(isLiving), now };
  return {
    ...(pause(assessed) ?? notReady(assessed) ?? otherClusters(assessed) ?? ready(assessed)),
    standby: verdicts.filter(isStandby).length + standbyElsewhere(situation.lock),
    pods: verdicts,
    shards: isShards(situation.lock) ? shardMap(assessed) : undefined,
  };
}

/** @param {Assessed} assessed @returns {Outcome | undefined} */
function pause({ lock, now }) {
  const { status, message, lastTransitionTime } = condition(lock, "Suspended");
  if (!lock.spec.suspend) return undefined;
  const also = pausedBy(lock).length > 0 ? `, and also by ${clusters(pausedBy(lock))}` : "";
  if (isPaused(lock))
    return {
      group: "idle",
      why: `paused for ${ago(lastTransitionTime, now)}${also}`,
      next: plugin(lock, `resume ${lock.metadata.name}`),
    };
  if (status === "False") return { group: "needs-you", why: withDetail("not paused yet", message), next: describe(lock) };
  return { group: "needs-you", why: "not paused yet: the operator has not confirmed it", next: plugin(lock, "check") };
}

/** @param {Assessed} assessed @returns {Outcome | undefined} */
function notReady({ lock, nodeSet, podsUnknown, now }) {
  const { type, status, reason = "", message = "" } = condition(lock, "Ready");
  const isNew = now - time(lock.metadata.creationTimestamp) < TIME_TO_START;
  if (!type && isNew) return { group: "idle", why: "the operator has not seen it yet" };
  if (!type) return { group: "needs-you", why: "the operator has not seen it", next: plugin(lock, "check") };
  if (reason === "ShardCountChanging" && lock.spec.shards !== shardCount(lock)) return anotherNumber(lock);
  const degraded = condition(lock, "Degraded");
  const comesFirst = degraded.reason === "RunsWithoutLock" || degraded.reason === "PodNotReporting";
  if (status === "True" && (comesFirst || (degraded.reason === "HolderWithoutWorker" && podsUnknown)))
    return { group: "needs-you", why: degraded.message, next: describe(lock) };
  if (status === "True") return undefined;
  const isAboutNodes = ["NoQuorum", "NodeSetStarting", "ClusterNameMissing", "ClusterNameTaken"].includes(reason);
  // A shared set does not start until its clusters agree.
  const cause = disagreement(nodeSet) ?? "";
  const why = isAboutNodes && !message.includes(cause) ? `${message}; ${cause}` : message;
  if (reason === "NodeSetStarting" && isNew) return { group: "idle", why };
  return { group: "needs-you", why, next: nodeSet && isAboutNodes ? describeNodeSet(nodeSet) : describe(lock) };
}

/** Is about a lock that another cluster pauses, or may hold unseen. @param {Assessed} assessed @returns {Outcome | undefined} */
function otherClusters({ lock, now }) {
  const [holder] = holders(lock);
  if (pausedBy(lock).length > 0) {
    const by = clusters(pausedBy(lock));
    return holder
      ? { group: "needs-you", why: `not paused yet by ${by}: ${holder.pod} still holds it`, next: describe(lock) }
      : { group: "idle", why: `paused by ${by}; resume it there` };
  }
  if (!isBlind(lock) || isMutex(lock)) return undefined;
  const why = "the operator does not read a quorum of the nodes, so a pod of another cluster may hold it";
  const isNew = now - time(condition(lock, "StandbyReady").lastTransitionTime) < TIME_TO_START;
  return isNew ? { group: "idle", why } : { group: "needs-you", why, next: plugin(lock, "check") };
}

/** @param {Assessed} assessed @returns {Outcome} */
function ready(assessed) {
  const { lock } = assessed;
  if (isShards(lock)) return shards(assessed);
  if (assessed.podsUnknown) return { group: holders(lock).length > 0 ? "fine" : "idle", why: "its pods are unknown" };
  const isOnlyElsewhere = assessed.living.length === 0 && otherCandidates(lock).length > 0;
  if (isMutex(lock))
    return inState(assessed, "ready").length > 0 || isOnlyElsewhere ? fine(assessed) : withoutCandidate(assessed);
  return holders(lock).length > 0 || inState(assessed, "holds").length > 0 ? held(assessed) : free(assessed);
}

/** Is about the first holder that fails or is gone. @param {Assessed} assessed @returns {Outcome | undefined} */
function holderFault(assessed) {
  const { lock, pods } = assessed;
  const sick = inState(assessed, "holds").find((holder) => holder.needsPerson);
  if (sick) return { group: "needs-you", why: `${sick.pod} holds ${isShards(lock) ? "" : "it "}${sick.why}`, next: sick.next };
  const gone = holders(lock).find((turn) => !pods.some((pod) => pod.metadata.name === turn.pod));
  if (gone && !elsewhere(lock))
    return { group: "needs-you", why: `its status names ${gone.pod}, but that pod is gone`, next: plugin(lock, "check") };
  return undefined;
}

/** @param {Assessed} assessed @returns {Outcome} */
function held(assessed) {
  const { lock, living } = assessed;
  const fault = holderFault(assessed);
  if (fault) return fault;
  const broken = inState(assessed, "cannot");
  if (broken.length === 0 || living.some(isStandby)) return fine(assessed);
  const slots = lock.spec.holders ?? 1;
  const empty = slots - inState(assessed, "holds").length;
  if (slots > 1 && empty > 0) {
    const { why, next } = commonest(assessed, broken);
    return { group: "needs-you", why: `${count(empty, "slot")} without a holder; ${why}`, next };
  }
  const none = `no ${elsewhere(lock) ? "" : "other "}pod${here(lock) ? " of this cluster" : ""}`;
  return { group: "fine", why: `${none} can take over: ${broken[0].why}`, next: broken[0].next };
}

/**
 * Mentions a cluster or a node that is missing, because the next failure may stop the lock.
 * @param {Assessed} assessed @returns {Outcome}
 */
function fine({ lock, nodeSet }) {
  if (noStandby(lock)) return { group: "fine", why: noStandby(lock), next: describe(lock) };
  if (nodeSet && disagreement(nodeSet)) return { group: "fine", why: disagreement(nodeSet), next: describeNodeSet(nodeSet) };
  const all = nodeSet && condition(nodeSet, "AllNodesVoting");
  if (nodeSet && all?.status === "False") return { group: "fine", why: all.message, next: describeNodeSet(nodeSet) };
  return prefers(lock) && condition(lock, "Preferred").status === "False"
    ? { group: "fine", why: preferred(lock) }
    : { group: "fine" };
}

/** How long a take-over may last. The lease of a holder that has vanished must expire first. @param {Lock} lock */
const patienceOf = ({ spec }) => millisOf(spec.leaseDuration) + millisOf(spec.lockDelay) + TIME_TO_SHOW;

/** @param {Assessed} assessed @returns {Outcome} */
function free(assessed) {
  const { lock, pods, living, now } = assessed;
  const first = living.find(isStandby);
  const patience = patienceOf(lock);
  const isLong = now - freeSince(lock) >= patience;
  if (!first) return otherCandidates(lock).length > 0 ? wantedElsewhere(lock, isLong) : withoutCandidate(assessed);
  const isOverdue = pods.some(
    (pod) => judge(lock, pod, now).canTakeOver && now - time(report(pod, lock).lastTransitionTime) >= patience,
  );
  if (!isLong || !isOverdue) return { group: "idle", why: "a pod is about to acquire it" };
  return {
    group: "needs-you",
    why: "pods campaign, but none acquires it",
    next: `kubectl -n ${lock.metadata.namespace} logs ${first.pod} -c ${SIDECAR}`,
  };
}

/** Is about a free lock whose only candidates are in other clusters. @param {Lock} lock @param {boolean} isOverdue @returns {Outcome} */
function wantedElsewhere(lock, isOverdue) {
  const where = clusters(otherCandidates(lock));
  return isOverdue
    ? { group: "needs-you", why: `pods of ${where} campaign, but none acquires it; look there`, next: describe(lock) }
    : { group: "idle", why: `a pod of ${where} is about to acquire it` };
}

/** @param {Lock} lock @returns {Outcome} */
const anotherNumber = (lock) => ({
  group: "needs-you",
  why: condition(lock, "Ready").message,
  next: `kubectl -n ${lock.metadata.namespace} wait --for=condition=Ready --timeout=5m dlock/${lock.metadata.name}`,
});

/** Is about a Shards lock that is Ready. @param {Assessed} assessed @returns {Outcome} */
function shards(assessed) {
  const { lock } = assessed;
  const { shards: suspects, times } = restless(assessed);
  if (suspects.length > 0) {
    const why = `${shardsHave(suspects)} lost an owner ${times} times in 10 min, which points to a poison message`;
    return { group: "needs-you", why, next: plugin(lock, `history ${lock.metadata.name} --shard ${suspects[0]}`) };
  }
  const vacant = withoutOwner(lock);
  if (assessed.podsUnknown) return shardsAlone(assessed, vacant);
  return holderFault(assessed) ?? (vacant.length > 0 ? unowned(assessed, vacant) : allOwned(assessed));
}

/** Has only the status. A lock without any owner may have no pods. @param {Assessed} assessed @param {number[]} vacant @returns {Outcome} */
function shardsAlone({ lock, now }, vacant) {
  const why = "its pods are unknown";
  if (holders(lock).length === 0) return { group: "idle", why };
  return vacant.length > 0 && now - freeSince(lock) >= patienceOf(lock)
    ? { group: "needs-you", why: `${shardsHave(vacant)} no owner; ${why}`, next: describe(lock) }
    : { group: "fine", why };
}

/** @param {Assessed} assessed */
const askers = (assessed) => [...inState(assessed, "holds"), ...inState(assessed, "ready")].map(({ pod }) => pod);

/** @param {Assessed} assessed @returns {Outcome} */
function allOwned(assessed) {
  const broken = inState(assessed, "cannot");
  if (broken.length > 0) {
    const { why, next } = commonest(assessed, broken);
    return { group: "fine", why: `all shards have an owner; ${why}`, next };
  }
  const [outcome, pods, of] = [fine(assessed), askers(assessed).length, shardCount(assessed.lock)];
  return outcome.why || pods <= of
    ? outcome
    : { group: "fine", why: `${pods} pods share ${of} shards, so more pods add no speed` };
}

/** @param {Assessed} assessed @param {number[]} vacant @returns {Outcome} */
function unowned(assessed, vacant) {
  const { lock, pods, now } = assessed;
  const lack = vacant.length === shardCount(lock) ? "no shard has an owner" : `${shardsHave(vacant)} no owner`;
  const asking = askers(assessed);
  if (asking.length === 0) {
    const outcome = withoutCandidate(assessed);
    return outcome.group === "needs-you" ? { ...outcome, why: `${lack}; ${outcome.why}` } : outcome;
  }
  const hasHadTime = pods.some(
    (pod) => asking.includes(pod.metadata.name) && now - time(report(pod, lock).lastTransitionTime) >= patienceOf(lock),
  );
  if (now - freeSince(lock) < patienceOf(lock) || !hasHadTime) {
    return holders(lock).length === 0
      ? { group: "idle", why: "pods are about to acquire its shards" }
      : { group: "fine", why: `pods are about to acquire ${shardsText(vacant)}` };
  }
  // Nothing records more=false. But a pod that asks without it takes any number of shards, unless it is too slow.
  const broken = inState(assessed, "cannot");
  if (broken.length === 0)
    return {
      group: "needs-you",
      why: `${lack}; the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit`,
      next: describe(lock),
    };
  const { why, next } = commonest(assessed, broken);
  return { group: "needs-you", why: `${lack}; ${why}; the others send more=false, or their sidecars lack CPU`, next };
}

/** The lock of a Job has no pods for most of the day. @param {Assessed} assessed @returns {Outcome} */
function withoutCandidate(assessed) {
  if (assessed.living.length === 0) return { group: "idle", why: "no pod uses it now" };
  const faulty = [...inState(assessed, "cannot"), ...inState(assessed, "paused")];
  if (faulty.length > 0) return { group: "needs-you", ...commonest(assessed, faulty) };
  return { group: "idle", why: commonest(assessed, assessed.living).why };
}

/**
 * The reason that most of these pods have. Among equals, the first one wins.
 * @param {Assessed} assessed @param {Verdict[]} verdicts @returns {Reason}
 */
function commonest({ living }, verdicts) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { why } of verdicts) counts.set(why, (counts.get(why) ?? 0) + 1);
  const { why, next } = verdicts.reduce((most, each) =>
    (counts.get(each.why) ?? 0) > (counts.get(most.why) ?? 0) ? each : most,
  );
  return { why: living.length === 1 ? why : `${counts.get(why)} of ${living.length} pods: ${why}`, next };
}

/** @param {Assessed} assessed @param {State} state */
const inState = ({ living }, state) => living.filter((verdict) => verdict.state === state);

/** @param {Verdict} verdict */
const isStandby = (verdict) => verdict.canTakeOver || verdict.state === "ready";

/** @param {Lock} lock */
const describe = ({ metadata }) => `kubectl -n ${metadata.namespace} describe dlock ${metadata.name}`;

/** @param {NodeSet} set */
const describeNodeSet = ({ metadata }) => `kubectl -n ${metadata.namespace} describe rns ${metadata.name}`;

/** @param {Lock} lock @param {string} words */
const plugin = (lock, words) => `kubectl holdfast ${words} -n ${lock.metadata.namespace}`;
