// Cuts the past of each slot of a lock into stretches, and decides which times without a holder were a fault.

/** @import { Lock, Pod } from "./objects.js" */
/** @import { Assessment } from "./lock-rules.js" */
/** @import { TurnWithGap } from "./turns.js" */
import { isLiving } from "./lock-rules.js";
import { condition, holders, isPaused, isShards, time } from "./objects.js";
import { allShards } from "./shards.js";
import { here, isBlind, pausedBy, shares } from "./sharing.js";
import { slotOf } from "./turns.js";

/**
 * @typedef {"gap" | "paused" | "unused"} Vacancy
 * @typedef {{kind: "held" | Vacancy, from: number, until: number, turn?: TurnWithGap, shards?: number[]}} Stretch
 * @typedef {{lock: Lock, pods: Pod[], podsUnknown: boolean, assessment: Assessment, turns: TurnWithGap[]}} Past
 */

/** Times have whole seconds, so a shorter gap may be a hand-over of some milliseconds. */
export const SHORTEST_GAP_SECONDS = 2;

/** @param {TurnWithGap} turn */
export const endedBadly = ({ ended = "" }) => ["Vanished", "LostQuorum", "Unhealthy"].includes(ended);

/**
 * Says what the time before a turn was. Nothing records whether pods waited then, so the present pods decide.
 * @param {Past} past @param {TurnWithGap} turn @returns {Vacancy}
 */
export function vacancyBefore({ pods, podsUnknown, assessment, turns }, turn) {
  if (turn.afterPause) return "paused";
  // A move of shards is a copy of its first turn.
  const index = turns.findIndex((each) => slotOf(each) === slotOf(turn) && each.fencingToken === turn.fencingToken);
  const before = turns.slice(0, index).findLast((each) => slotOf(each) === slotOf(turn));
  const hasNoPods = !podsUnknown && !assessment.pods.some(isLiving);
  const isForJobs = pods.some((pod) => pod.metadata.ownerReferences?.some(({ kind }) => kind === "Job"));
  return (hasNoPods || isForJobs) && !(before && endedBadly(before)) ? "unused" : "gap";
}

/** Has one lane for each shard, or for each slot that was ever held, and at least one. @param {Past} past @param {number} now */
export function lanes(past, now) {
  const slots = isShards(past.lock)
    ? allShards(past.lock)
    : [...new Set(past.turns.map(slotOf))].sort((one, other) => one - other);
  return (slots.length > 0 ? slots : [0]).map((slot) => {
    const turns = past.turns.filter((turn) => slotOf(turn) === slot);
    /** @type {Stretch[]} */
    const lane = [];
    for (const turn of turns) {
      const from = time(turn.since);
      const gap = turn.gapSeconds ?? 0;
      if (gap >= SHORTEST_GAP_SECONDS) lane.push({ kind: vacancyBefore(past, turn), from: from - gap * 1000, until: from });
      lane.push({ kind: "held", from, until: turn.until ? time(turn.until) : now, turn });
    }
    const last = turns.at(-1);
    // A lock may have fewer slots than it once had.
    const isVacant = (!last || last.until) && (isShards(past.lock) || slot < (past.lock.spec.holders ?? 1));
    return isVacant ? [...lane, ...vacancyUntilNow(past, last, now)] : lane;
  });
}

/**
 * Has one lane for each cluster of a shared lock. A time without a holder is the same stretch in all of them.
 * @param {Past} past @param {number} now @returns {{cluster?: string, stretches: Stretch[]}[]}
 */
export function lanesByCluster(past, now) {
  const all = lanes(past, now);
  if (!here(past.lock)) return all.map((stretches) => ({ stretches }));
  const names = new Set([
    ...shares(past.lock).map(({ name }) => name),
    here(past.lock),
    ...past.turns.map((turn) => turn.cluster),
  ]);
  return [...names]
    .sort()
    .map((cluster) => ({ cluster, stretches: all.flat().filter(({ turn }) => !turn || turn.cluster === cluster) }));
}

/** @param {Past} past @param {TurnWithGap | undefined} last @param {number} now @returns {Stretch[]} */
function vacancyUntilNow({ lock, assessment }, last, now) {
  const from = time(last?.until ?? condition(lock, "Held").lastTransitionTime ?? lock.metadata.creationTimestamp);
  const isWanted = assessment.group === "needs-you" || assessment.standby > 0 || (isShards(lock) && holders(lock).length > 0);
  if (isBlind(lock)) return [];
  // Nothing records when another cluster began its pause.
  if (pausedBy(lock).length > 0) return [{ kind: "paused", from, until: now }];
  if (last?.ended === "Suspended") {
    // Nothing records the end of a pause. So only the present instant is known to be a gap.
    /** @type {Stretch} */
    const paused = { kind: "paused", from, until: now };
    return isWanted && !lock.spec.suspend ? [paused, { kind: "gap", from: now, until: now }] : [paused];
  }
  if (isPaused(lock))
    return [{ kind: "paused", from: Math.max(from, time(condition(lock, "Suspended").lastTransitionTime)), until: now }];
  return [{ kind: isWanted ? "gap" : "unused", from, until: now }];
}
