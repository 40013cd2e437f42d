// Lays out the numbers of shards, and the turns of shards that moved together.

/** @import { Turn } from "./picture.js" */
import { slotOf, time } from "./picture.js";

/** @typedef {Turn & {shards: number[]}} Move It has the times of the first of its turns, and the longest gap. */

/** How far apart the times of shards that move together may be. */
export const AT_ONCE = 2000;

/** @param {number[]} numbers */
export const rising = (numbers) => [...new Set(numbers)].sort((one, other) => one - other);

/** Writes rising numbers such as 0-3, 7. @param {number[]} numbers */
export function ranges(numbers) {
  const firsts = numbers.filter((number, i) => numbers[i - 1] !== number - 1);
  const lasts = numbers.filter((number, i) => numbers[i + 1] !== number + 1);
  return firsts.map((first, i) => (first === lasts[i] ? `${first}` : `${first}-${lasts[i]}`)).join(", ");
}

/** @param {number[]} numbers */
export const shardsText = (numbers) => `shard${numbers.length === 1 ? "" : "s"} ${ranges(numbers)}`.trim();

/** Joins the turns of shards that one pod got together, and lost together for the same reason. @param {Turn[]} turns */
export function moves(turns) {
  /** @type {Move[]} */
  const all = [];
  for (const turn of turns) {
    const move = all.find((each) => takes(each, turn));
    if (move) {
      move.shards = rising([...move.shards, slotOf(turn)]);
      if ((turn.gapSeconds ?? -1) > (move.gapSeconds ?? -1)) move.gapSeconds = turn.gapSeconds;
    } else {
      all.push({ ...turn, shards: [slotOf(turn)] });
    }
  }
  return all;
}

/** @param {string | undefined} one @param {string | undefined} other */
const isNear = (one, other) => one === other || Math.abs(time(one) - time(other)) <= AT_ONCE;

/** @param {Move} move @param {Turn} turn */
const takes = (move, turn) =>
  move.pod === turn.pod &&
  move.ended === turn.ended &&
  move.message === turn.message &&
  isNear(move.since, turn.since) &&
  isNear(move.until, turn.until) &&
  !move.shards.includes(slotOf(turn));
