// Splits the history of each slot of a lock into timeline segments, and decides which periods without a holder were a fault.

/** @import { Lock, Term } from "./picture.js" */
import { isActivePod, parseTime, slotOf } from "./picture.js";

/**
 * @typedef {"gap" | "paused" | "unused"} GapKind
 * @typedef {{kind: "held" | GapKind, from: number, until: number, term?: Term, shards?: number[]}} Segment
 */

/** Shorter gaps are not drawn: timestamps have whole seconds, so such a gap may be a hand-over of a few milliseconds. */
export const MIN_GAP_SECONDS = 2;

/** @param {Term} term */
export const endedInFailure = ({ ended = "" }) => ["Vanished", "LostQuorum", "Unhealthy"].includes(ended);

/**
 * Classifies the period without a holder that precedes a term. It is "paused" if the lock was paused, "unused" if no
 * pod wanted the lock, and otherwise a "gap", which is a fault. Nothing records whether pods wanted the lock at that
 * time, so this guesses from the lock's current pods.
 * @param {Lock} lock @param {Term} term @returns {GapKind}
 */
export function classifyGapBefore({ pods, podsUnknown, forJobs, turns }, term) {
  if (term.afterPause) return "paused";
  // Find the term in the history by slot and fencing token, not by object identity. The caller may pass a copy: a Move,
  // which groups the terms of several shards, copies the first of them.
  const index = turns.findIndex((each) => slotOf(each) === slotOf(term) && each.fencingToken === term.fencingToken);
  const before = turns.slice(0, index).findLast((each) => slotOf(each) === slotOf(term));
  const hasNoPods = !podsUnknown && !pods.some(isActivePod);
  return (hasNoPods || forJobs) && !(before && endedInFailure(before)) ? "unused" : "gap";
}

/**
 * Returns a lane of segments for each shard, or for each slot that was ever held. There is always at least one lane.
 * @param {Lock} lock @param {number} now
 */
export function lanesBySlot(lock, now) {
  const slots = lock.shards
    ? Array.from({ length: lock.shards.of }, (_, shard) => shard)
    : [...new Set(lock.turns.map(slotOf))].sort((one, other) => one - other);
  return (slots.length > 0 ? slots : [0]).map((slot) => {
    const turns = lock.turns.filter((term) => slotOf(term) === slot);
    /** @type {Segment[]} */
    const lane = [];
    for (const term of turns) {
      const from = parseTime(term.since);
      const gap = term.gapSeconds ?? 0;
      if (gap >= MIN_GAP_SECONDS) lane.push({ kind: classifyGapBefore(lock, term), from: from - gap * 1000, until: from });
      lane.push({ kind: "held", from, until: term.until ? parseTime(term.until) : now, term });
    }
    const last = turns.at(-1);
    // A lock may have fewer slots than it once had.
    const isVacant = (!last || last.until) && (lock.shards || slot < lock.slots);
    return isVacant ? [...lane, ...trailingGapSegments(lock, last, now)] : lane;
  });
}

/**
 * Returns a lane for each cluster of a multi-cluster lock, and otherwise for each slot.
 * A period without a holder appears in the lanes of all clusters.
 * @param {Lock} lock @param {number} now @returns {{cluster?: string, segments: Segment[]}[]}
 */
export function lanesByCluster(lock, now) {
  const all = lanesBySlot(lock, now);
  const { sharing, turns } = lock;
  if (!sharing) return all.map((segments) => ({ segments }));
  const names = new Set([...sharing.clusters.map(({ name }) => name), sharing.here, ...turns.map((term) => term.cluster)]);
  return [...names]
    .sort()
    .map((cluster) => ({ cluster, segments: all.flat().filter(({ term }) => !term || term.cluster === cluster) }));
}

/** @param {Lock} lock @param {Term | undefined} last @param {number} now @returns {Segment[]} */
function trailingGapSegments(lock, last, now) {
  const from = parseTime(last?.until ?? lock.freeSince ?? lock.created);
  const isWanted = lock.group === "needs-you" || lock.standby > 0 || (lock.shards && lock.holders.length > 0);
  if (lock.sharing?.blind) return [];
  // Nothing records when another cluster began its pause, so show the whole period as paused.
  if (lock.sharing?.pausedElsewhere) return [{ kind: "paused", from, until: now }];
  if (last?.ended === "Suspended") {
    // A pause ended the last term. Nothing records when the lock was resumed, so show the whole period as paused. If
    // the lock is resumed and should have a holder, add a gap (a fault) of zero length at the current time.
    /** @type {Segment} */
    const paused = { kind: "paused", from, until: now };
    return isWanted && !lock.suspend ? [paused, { kind: "gap", from: now, until: now }] : [paused];
  }
  if (lock.pausedSince) return [{ kind: "paused", from: Math.max(from, parseTime(lock.pausedSince)), until: now }];
  return [{ kind: isWanted ? "gap" : "unused", from, until: now }];
}
