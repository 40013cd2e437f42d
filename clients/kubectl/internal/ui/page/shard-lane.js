// Merges the timeline lanes of all shards into one, because 64 lanes would be too thin to read or too tall for a list.

/** @import { Segment } from "./lanes.js" */
/** @import { Lock } from "./picture.js" */
import { lanesBySlot } from "./lanes.js";
import { MOVE_TOLERANCE_MILLIS, sortedUnique } from "./shards.js";

/**
 * Merges the timelines of all shards into one list of segments. While any shard has a "gap" (a fault: it lacks an
 * owner), the merged segment is a "gap", and its `shards` are the affected ones. Otherwise it is "held". A new "held"
 * segment starts whenever shards get a new owner, and its `shards` are the newly acquired ones.
 * @param {Lock} lock @param {number} now @returns {Segment[]}
 */
export function mergeShardLanes(lock, now) {
  const all = lanesBySlot(lock, now).flatMap((lane, shard) =>
    lane.filter(({ kind, from }) => kind !== "unused" && Number.isFinite(from)).map((segment) => ({ ...segment, shard })),
  );
  const edges = sortedUnique(all.flatMap(({ from, until }) => [from, until]));
  /** @type {(Segment & {shards: number[]})[]} */
  const folded = [];
  for (let i = 1; i < edges.length; i++) {
    const [from, until] = [edges[i - 1], edges[i]];
    const present = all.filter((segment) => segment.from <= from && segment.until >= until);
    if (present.length === 0) continue;
    const gaps = present.filter(({ kind }) => kind === "gap");
    const kind = gaps.length > 0 ? "gap" : "held";
    const shards = (gaps.length > 0 ? gaps : present.filter((segment) => segment.from === from)).map(({ shard }) => shard);
    const last = folded.at(-1);
    const continues = last?.kind === kind && from - last.until <= MOVE_TOLERANCE_MILLIS;
    if (continues && (kind === "gap" || shards.length === 0 || from - last.from <= MOVE_TOLERANCE_MILLIS)) {
      Object.assign(last, { until, shards: sortedUnique([...last.shards, ...shards]) });
    } else {
      folded.push({ kind, from, until, shards });
    }
  }
  return folded;
}
