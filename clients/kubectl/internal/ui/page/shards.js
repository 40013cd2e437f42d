// Formats shard numbers, and groups the terms of shards that moved together.

/** @import { Term } from "./picture.js" */
import { parseTime, slotOf } from "./picture.js";

/** @typedef {Term & {shards: number[]}} Move Terms of shards that moved together, with the first one's times and the longest gap. */

/** The most by which the timestamps of terms may differ to be grouped into one move. */
export const MOVE_TOLERANCE_MILLIS = 2000;

/** @param {number[]} numbers */
export const sortedUnique = (numbers) => [...new Set(numbers)].sort((one, other) => one - other);

/** Formats ascending numbers as ranges, such as "0-3, 7". @param {number[]} numbers */
export function formatRanges(numbers) {
  const firsts = numbers.filter((number, i) => numbers[i - 1] !== number - 1);
  const lasts = numbers.filter((number, i) => numbers[i + 1] !== number + 1);
  return firsts.map((first, i) => (first === lasts[i] ? `${first}` : `${first}-${lasts[i]}`)).join(", ");
}

/** @param {number[]} numbers */
export const formatShards = (numbers) => `shard${numbers.length === 1 ? "" : "s"} ${formatRanges(numbers)}`.trim();

/** Groups the terms of the shards that one pod acquired together, and lost together for the same reason. @param {Term[]} turns */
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
