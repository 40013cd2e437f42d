// Merges the timeline lanes of all shards into one, because 64 lanes would be too thin to read or too tall for a list.

/** @import { Segment } from "./lanes.js" */
/** @import { Lock } from "./picture.js" */
import { lanesBySlot } from "./lanes.js";
import { MOVE_TOLERANCE_MILLIS, sortedUnique } from "./shards.js";

/**
 * Merges the timelines of all shards into one list of segments. The `shards` of a "held" segment are those that were
 * acquired for it, at its start or in the gap before it. Those of any other segment are the shards without an owner.
 * @param {Lock} lock @param {number} now @returns {Segment[]}
 */
export function mergeShardLanes(lock, now) {
  const all = lanesBySlot(lock, now).flatMap((lane, shard) =>
    lane.filter(({ from }) => Number.isFinite(from)).map((segment) => ({ ...segment, shard })),
  );
  const edges = sortedUnique(all.flatMap(({ from, until }) => [from, until]));
  /** @type {(Segment & {shards: number[]})[]} */
  const folded = [];
  /** The acquired shards that no "held" segment names yet. @type {number[]} */
  const acquired = [];
  let lastAcquiredAt = -Infinity;
  for (let i = 1; i < edges.length; i++) {
    const [from, until] = [edges[i - 1], edges[i]];
    const present = all.filter((segment) => segment.from <= from && segment.until >= until);
    if (present.length === 0) continue;
    const kind = mergeKinds(new Set(present.map(({ kind }) => kind)));
    const begun = present.filter((segment) => segment.term && segment.from === from).map(({ shard }) => shard);
    const beginsMove = begun.length > 0 && from - lastAcquiredAt > MOVE_TOLERANCE_MILLIS;
    if (begun.length > 0) lastAcquiredAt = from;
    acquired.push(...begun);
    const shards = kind === "held" ? acquired.splice(0) : present.filter(({ term }) => !term).map(({ shard }) => shard);
    const last = folded.at(-1);
    if (last?.kind === kind && from - last.until <= MOVE_TOLERANCE_MILLIS && !(kind === "held" && beginsMove)) {
      Object.assign(last, { until, shards: sortedUnique([...last.shards, ...shards]) });
    } else {
      folded.push({ kind, from, until, shards: sortedUnique(shards) });
    }
  }
  return folded;
}

/**
 * Returns the kind of a period in which the shards' lanes have these kinds. A lock is not paused while a shard has an owner.
 * @param {Set<Segment["kind"]>} kinds @returns {Segment["kind"]}
 */
function mergeKinds(kinds) {
  if (kinds.has("gap")) return "gap";
  if (kinds.has("held")) return kinds.size === 1 ? "held" : "vacant";
  return kinds.has("paused") ? "paused" : "vacant";
}
