// Folds the lanes of all shards into one, because 64 lanes would be too thin to read or too high for a list.

/** @import { Stretch } from "./lanes.js" */
/** @import { Lock } from "./picture.js" */
import { lanes } from "./lanes.js";
import { AT_ONCE, rising } from "./shards.js";

/**
 * A stretch is a gap while any shard is in one, and has those shards. A held stretch begins when shards get an owner, and has
 * these.
 * @param {Lock} lock @param {number} now @returns {Stretch[]}
 */
export function shardLane(lock, now) {
  const all = lanes(lock, now).flatMap((lane, shard) =>
    lane.filter(({ kind, from }) => kind !== "unused" && Number.isFinite(from)).map((stretch) => ({ ...stretch, shard })),
  );
  const edges = rising(all.flatMap(({ from, until }) => [from, until]));
  /** @type {(Stretch & {shards: number[]})[]} */
  const folded = [];
  for (let i = 1; i < edges.length; i++) {
    const [from, until] = [edges[i - 1], edges[i]];
    const present = all.filter((stretch) => stretch.from <= from && stretch.until >= until);
    if (present.length === 0) continue;
    const gaps = present.filter(({ kind }) => kind === "gap");
    const kind = gaps.length > 0 ? "gap" : "held";
    const shards = (gaps.length > 0 ? gaps : present.filter((stretch) => stretch.from === from)).map(({ shard }) => shard);
    const last = folded.at(-1);
    const continues = last?.kind === kind && from - last.until <= AT_ONCE;
    if (continues && (kind === "gap" || shards.length === 0 || from - last.from <= AT_ONCE)) {
      Object.assign(last, { until, shards: rising([...last.shards, ...shards]) });
    } else {
      folded.push({ kind, from, until, shards });
    }
  }
  return folded;
}
