// Where the shards of a lock are, and how they moved. With lock-rules.js, this is rules/shards.go and moves.go of the plugin;
// testdata/examples.json tests both.

/** @import { ContainerState, Lock, Pod, Turn } from "./objects.js" */
/** @import { TurnWithGap } from "./turns.js" */
import { holders, shardCount, time } from "./objects.js";
import { slotOf } from "./turns.js";

/**
 * @typedef {object} ShardMap
 * @property {number} of the number in force
 * @property {number} [waiting] another number in the spec, which waits for the end of all pods
 * @property {number[]} withoutOwner
 * @property {number[]} restless the shards that a poison message may drive from pod to pod
 */

/** @typedef {TurnWithGap & {shards: number[]}} Move It has the times of the first of its turns, and the longest gap. */

// The first two are those of the chart's alert. The history is short, and a crash moves all shards of a pod. So it may never
// show that many changes of one shard, and fewer are enough if they were crashes.
const RESTLESS_WINDOW = 600_000;
const MOST_CHANGES = 5;
const MOST_CRASHES = 2;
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

/** @param {number[]} numbers */
export const shardsHave = (numbers) => `${shardsText(numbers)} ${numbers.length === 1 ? "has" : "have"}`;

/** @param {Lock} lock */
export const allShards = (lock) => Array.from({ length: shardCount(lock) }, (_, shard) => shard);

/** The shards that the status gives to a pod. @param {Lock} lock @param {string} pod */
export const shardsOf = (lock, pod) => rising(holders(lock).flatMap((turn) => (turn.pod === pod ? [slotOf(turn)] : [])));

/** @param {Lock} lock */
export const withoutOwner = (lock) => allShards(lock).filter((shard) => !holders(lock).some((turn) => slotOf(turn) === shard));

/** @param {{lock: Lock, pods: Pod[], now: number}} assessed @returns {ShardMap} */
export function shardMap(assessed) {
  const { lock } = assessed;
  const of = shardCount(lock);
  const waiting = lock.spec.shards === of ? undefined : lock.spec.shards;
  return { of, waiting, withoutOwner: withoutOwner(lock), restless: restless(assessed).shards };
}

/**
 * The suspects that have lost their owner most often, and how often. Rollouts and pauses do not count.
 * @param {{lock: Lock, pods: Pod[], now: number}} assessed
 */
export function restless({ lock, pods, now }) {
  const ended = (lock.status?.history ?? []).filter(
    (turn) => turn.ended !== "PodDeleted" && turn.ended !== "Suspended" && now - time(turn.until) <= RESTLESS_WINDOW,
  );
  const counts = allShards(lock).map((shard) => {
    const changes = ended.filter((turn) => slotOf(turn) === shard);
    const crashes = changes.filter((turn) => endedInCrash(turn, pods));
    return changes.length > MOST_CHANGES || crashes.length > MOST_CRASHES ? changes.length : 0;
  });
  const times = Math.max(0, ...counts);
  return { shards: allShards(lock).filter((shard) => times > 0 && counts[shard] === times), times };
}

/**
 * Also asks the pod, because a sidecar that outlives its application releases the shards in good order.
 * @param {Turn} turn @param {Pod[]} pods
 */
function endedInCrash(turn, pods) {
  /** @param {ContainerState} [state] */
  const isInTurn = ({ terminated: end } = {}) =>
    Boolean(end?.exitCode) && time(end?.finishedAt) >= time(turn.since) && time(end?.finishedAt) <= time(turn.until);
  const containers = pods.find((pod) => pod.metadata.name === turn.pod)?.status?.containerStatuses ?? [];
  return (
    turn.ended === "Vanished" ||
    turn.ended === "Unhealthy" ||
    containers.some(({ state, lastState }) => isInTurn(state) || isInTurn(lastState))
  );
}

/** Joins the turns of shards that one pod got together, and lost together for the same reason. @param {TurnWithGap[]} turns */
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
