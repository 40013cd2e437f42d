// Cuts the past of each slot of a lock into stretches, and decides which times without a holder were a fault.

/** @import { Lock, Turn } from "./picture.js" */
import { isLiving, slotOf, time } from "./picture.js";

/**
 * @typedef {"gap" | "paused" | "unused"} Vacancy
 * @typedef {{kind: "held" | Vacancy, from: number, until: number, turn?: Turn, shards?: number[]}} Stretch
 */

/** Times have whole seconds, so a shorter gap may be a hand-over of some milliseconds. */
export const SHORTEST_GAP_SECONDS = 2;

/** @param {Turn} turn */
export const endedBadly = ({ ended = "" }) => ["Vanished", "LostQuorum", "Unhealthy"].includes(ended);

/**
 * Says what the time before a turn was. Nothing records whether pods waited then, so the present pods decide.
 * @param {Lock} lock @param {Turn} turn @returns {Vacancy}
 */
export function vacancyBefore({ pods, podsUnknown, forJobs, turns }, turn) {
  if (turn.afterPause) return "paused";
  // A move of shards is a copy of its first turn.
  const index = turns.findIndex((each) => slotOf(each) === slotOf(turn) && each.fencingToken === turn.fencingToken);
  const before = turns.slice(0, index).findLast((each) => slotOf(each) === slotOf(turn));
  const hasNoPods = !podsUnknown && !pods.some(isLiving);
  return (hasNoPods || forJobs) && !(before && endedBadly(before)) ? "unused" : "gap";
}

/** Has one lane for each shard, or for each slot that was ever held, and at least one. @param {Lock} lock @param {number} now */
export function lanes(lock, now) {
  const slots = lock.shards
    ? Array.from({ length: lock.shards.of }, (_, shard) => shard)
    : [...new Set(lock.turns.map(slotOf))].sort((one, other) => one - other);
  return (slots.length > 0 ? slots : [0]).map((slot) => {
    const turns = lock.turns.filter((turn) => slotOf(turn) === slot);
    /** @type {Stretch[]} */
    const lane = [];
    for (const turn of turns) {
      const from = time(turn.since);
      const gap = turn.gapSeconds ?? 0;
      if (gap >= SHORTEST_GAP_SECONDS) lane.push({ kind: vacancyBefore(lock, turn), from: from - gap * 1000, until: from });
      lane.push({ kind: "held", from, until: turn.until ? time(turn.until) : now, turn });
    }
    const last = turns.at(-1);
    // A lock may have fewer slots than it once had.
    const isVacant = (!last || last.until) && (lock.shards || slot < lock.slots);
    return isVacant ? [...lane, ...vacancyUntilNow(lock, last, now)] : lane;
  });
}

/**
 * Has one lane for each cluster of a shared lock. A time without a holder is the same stretch in all of them.
 * @param {Lock} lock @param {number} now @returns {{cluster?: string, stretches: Stretch[]}[]}
 */
export function lanesByCluster(lock, now) {
  const all = lanes(lock, now);
  const { sharing, turns } = lock;
  if (!sharing) return all.map((stretches) => ({ stretches }));
  const names = new Set([...sharing.clusters.map(({ name }) => name), sharing.here, ...turns.map((turn) => turn.cluster)]);
  return [...names]
    .sort()
    .map((cluster) => ({ cluster, stretches: all.flat().filter(({ turn }) => !turn || turn.cluster === cluster) }));
}

/** @param {Lock} lock @param {Turn | undefined} last @param {number} now @returns {Stretch[]} */
function vacancyUntilNow(lock, last, now) {
  const from = time(last?.until ?? lock.freeSince ?? lock.created);
  const isWanted = lock.group === "needs-you" || lock.standby > 0 || (lock.shards && lock.holders.length > 0);
  if (lock.sharing?.blind) return [];
  // Nothing records when another cluster began its pause.
  if (lock.sharing?.pausedElsewhere) return [{ kind: "paused", from, until: now }];
  if (last?.ended === "Suspended") {
    // Nothing records the end of a pause. So only the present instant is known to be a gap.
    /** @type {Stretch} */
    const paused = { kind: "paused", from, until: now };
    return isWanted && !lock.suspend ? [paused, { kind: "gap", from: now, until: now }] : [paused];
  }
  if (lock.pausedSince) return [{ kind: "paused", from: Math.max(from, time(lock.pausedSince)), until: now }];
  return [{ kind: isWanted ? "gap" : "unused", from, until: now }];
}
