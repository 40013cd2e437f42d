// Lays out the numbers of shards, and the turns of shards that moved together.

/** @import { Term } from "./picture.js" */
import { parseTime, slotOf } from "./picture.js";

/** @typedef {Term & {shards: number[]}} Move It has the times of the first of its turns, and the longest gap. */

/** How far apart the times of shards that move together may be. */
export const MOVE_TOLERANCE_MILLIS = 2000;

/** @param {number[]} numbers */
export const sortedUnique = (numbers) => [...new Set(numbers)].sort((one, other) => one - other);

/** Writes rising numbers such as 0-3, 7. @param {number[]} numbers */
export function formatRanges(numbers) {
  const firsts = numbers.filter((number, i) => numbers[i - 1] !== number - 1);
  const lasts = numbers.filter((number, i) => numbers[i + 1] !== number + 1);
  return firsts.map((first, i) => (first === lasts[i] ? `${first}` : `${first}-${lasts[i]}`)).join(", ");
}

/** @param {number[]} numbers */
export const formatShards = (numbers) => `shard${numbers.length === 1 ? "" : "s"} ${formatRanges(numbers)}`.trim();

/** Joins the turns of shards that one pod got together, and lost together for the same reason. @param {Term[]} turns */
export function groupShardMoves(turns) {
  /** @type {Move[]} */
  const all = [];
  for (const term of turns) {
    const move = all.find((each) => belongsToMove(each, term));
    if (move) {
      move.shards = sortedUnique([...move.shards, slotOf(term)]);
      if ((term.gapSeconds ?? -1) > (move.gapSeconds ?? -1)) move.gapSeconds = term.gapSeconds;
    } else {
      all.push({ ...term, shards: [slotOf(term)] });
    }
  }
  return all;
}

/** @param {string | undefined} one @param {string | undefined} other */
const isWithinMoveTolerance = (one, other) =>
  one === other || Math.abs(parseTime(one) - parseTime(other)) <= MOVE_TOLERANCE_MILLIS;

/** @param {Move} move @param {Term} term */
const belongsToMove = (move, term) =>
  move.pod === term.pod &&
  move.ended === term.ended &&
  move.message === term.message &&
  isWithinMoveTolerance(move.since, term.since) &&
  isWithinMoveTolerance(move.until, term.until) &&
  !move.shards.includes(slotOf(term));
