// Splits the history of each slot of a lock into timeline segments.

/** @import { Lock, Term } from "./picture.js" */
import { parseTime, slotOf } from "./picture.js";

/**
 * @typedef {"gap" | "paused" | "vacant"} GapKind
 * @typedef {{kind: "held" | GapKind, from: number, until: number, term?: Term, shards?: number[]}} Segment
 */

/** Shorter gaps are not drawn: timestamps have whole seconds, so such a gap may be a hand-over of a few milliseconds. */
export const MIN_GAP_SECONDS = 2;

/** @param {Term} term */
export const endedInFailure = ({ ended = "" }) => ["Vanished", "LostQuorum", "Unhealthy"].includes(ended);

/**
 * Classifies a period without a holder by how the term before it ended: "gap" after a failure, "paused" after a pause,
 * and otherwise "vacant". Nothing records whether any pod wanted the lock, and the current pods say nothing about the past.
 * @param {Term | undefined} before @returns {GapKind}
 */
export function classifyGapAfter(before) {
  if (before?.ended === "Suspended") return "paused";
  return before && endedInFailure(before) ? "gap" : "vacant";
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
    const lane = leadingGapSegments(lock);
    for (const [i, term] of turns.entries()) {
      const from = parseTime(term.since);
      const gap = term.gapSeconds ?? 0;
      if (gap >= MIN_GAP_SECONDS) lane.push({ kind: classifyGapAfter(turns[i - 1]), from: from - gap * 1000, until: from });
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

/**
 * Returns the period before the lock's first term, unless the history has dropped terms, or another cluster may have
 * held the lock earlier.
 * @param {Lock} lock @returns {Segment[]}
 */
function leadingGapSegments({ created, turns, transitions, sharing }) {
  const [from, until] = [parseTime(created), parseTime(turns[0]?.since)];
  const isKnown = transitions === turns.length && !sharing;
  return isKnown && until - from >= MIN_GAP_SECONDS * 1000 ? [{ kind: "vacant", from, until }] : [];
}

/** @param {Lock} lock @param {Term | undefined} last @param {number} now @returns {Segment[]} */
function trailingGapSegments(lock, last, now) {
  if (lock.sharing?.blind || lock.holderUnknown) return [];
  const from = parseTime(last?.until ?? lock.freeSince ?? lock.created);
  const kind = classifyGapAfter(last);
  if (!lock.pausedSince || kind === "paused") return [{ kind, from, until: now }];
  /** @type {Segment} */
  const pause = { kind: "paused", from: Math.max(from, parseTime(lock.pausedSince)), until: now };
  return pause.from > from ? [{ kind, from, until: pause.from }, pause] : [pause];
}
