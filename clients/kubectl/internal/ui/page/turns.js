// Who held a lock when. This is rules/turns.go of the plugin; testdata/examples.json tests both.

/** @import { Lock, LockEvent, Turn } from "./objects.js" */
import { condition, holders, isShards, time } from "./objects.js";
import { clusterOf, endsUnseen } from "./sharing.js";

/**
 * A turn with the gap before it. `gapSeconds` is absent if the gap is not known. `afterPause` is whether it was wanted.
 * @typedef {Turn & {gapSeconds?: number, afterPause?: boolean}} TurnWithGap
 */

const ACQUIRED = /^(\S+) holds (?:slot (\d+) )?with fencing token (\d+)$/;

/** @param {Turn} turn */
export const slotOf = (turn) => turn.slot ?? 0;

/**
 * Whether status.history is up to date. An older operator writes none, and after a rollback it leaves that of a newer one as it is.
 * @param {Lock} lock
 */
export function hasHistory(lock) {
  // Each operator that knows this mode writes a history, and its Events do not name each turn.
  if (isShards(lock)) return true;
  const history = lock.status?.history ?? [];
  return history.length > 0 && holders(lock).every((holder) => history.some(sameAs(holder)));
}

/**
 * Returns the turns, newest last. It needs the Events only without `hasHistory`.
 * @param {Lock} lock @param {LockEvent[]} events
 */
export function turns(lock, events) {
  /** @type {Map<number, TurnWithGap>} */
  const last = new Map();
  return (hasHistory(lock) ? (lock.status?.history ?? []) : fromEvents(lock, events)).map((known) => {
    /** @type {TurnWithGap} */
    const turn = { ...known, cluster: clusterOf(lock, known) };
    const before = last.get(slotOf(turn));
    if (before?.until && !endsUnseen(lock, before, turn)) {
      turn.gapSeconds = Math.max(0, Math.floor((time(turn.since) - time(before.until)) / 1000));
      turn.afterPause = before.ended === "Suspended";
    } else if (before && !before.until) {
      // Nobody saw that turn end. Its pod may have vanished long before the next one began.
      before.until = turn.since;
    }
    last.set(slotOf(turn), turn);
    return turn;
  });
}

/** @param {Lock} lock @param {LockEvent[]} all @returns {Turn[]} */
function fromEvents(lock, all) {
  const { namespace, name, uid } = lock.metadata;
  // A deleted lock may have had the same name.
  const events = all.filter(
    ({ involvedObject: about }) => about.namespace === namespace && about.name === name && about.uid === uid,
  );
  /** @type {Turn[]} */
  const known = holders(lock).map(({ pod, slot, fencingToken, since }) => ({ pod, slot, fencingToken, since }));
  for (const { reason, message = "", lastTimestamp } of events) {
    const found = ACQUIRED.exec(message);
    if (reason !== "Acquired" || !found) continue;
    const turn = {
      pod: found[1],
      slot: found[2] ? Number(found[2]) : undefined,
      fencingToken: Number(found[3]),
      since: lastTimestamp,
    };
    if (!known.some(sameAs(turn))) known.push(turn);
  }
  // Times have whole seconds, and come from several clocks. Tokens always rise.
  known.sort((one, other) => one.fencingToken - other.fencingToken || slotOf(one) - slotOf(other));
  return known.map((turn, i) =>
    holders(lock).some(sameAs(turn)) ? turn : { ...turn, until: end(lock, turn, known.slice(i + 1), events) },
  );
}

/**
 * Is absent if only the next turn shows that this one is over.
 * @param {Lock} lock @param {Turn} turn @param {Turn[]} later @param {LockEvent[]} events
 */
function end(lock, turn, later, events) {
  const next = later.find((other) => slotOf(other) === slotOf(turn));
  const release = events
    .filter(({ reason, message }) => reason === "Released" && message === `${turn.pod} no longer holds the lock`)
    .map((event) => event.lastTimestamp)
    .sort((one, other) => time(one) - time(other))
    // A holder's own time may be a second before the Event of the release.
    .find((at) => time(at) >= time(turn.since) && (!next || time(at) <= time(next.since) + 1000));
  if (release || next) return release;
  const changed = condition(lock, "Held").lastTransitionTime;
  return time(changed) > time(turn.since) ? changed : turn.since;
}

/** @param {Turn} turn @returns {(other: Turn) => boolean} */
const sameAs = (turn) => (other) => other.pod === turn.pod && other.fencingToken === turn.fencingToken;
