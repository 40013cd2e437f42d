// What the status of a lock says about the clusters that share it, as in cluster/sharing.go and rules/clusters.go of the plugin.

/** @import { Lock, NodeSet, Share, Turn } from "./objects.js" */
import { condition, elsewhere, holders, isMutex, time } from "./objects.js";

/** The message of each turn of another cluster that has ended. */
const ENDED_ELSEWHERE = "the lock's history in that cluster says why";

/** The name of this cluster; absent unless clusters share the lock. @param {Lock} lock */
export const here = (lock) => lock.status?.cluster;

/** Is empty while too few nodes answer. @param {Lock} lock */
export const shares = (lock) => lock.status?.clusters ?? [];

/** @param {Lock} lock */
const others = (lock) => shares(lock).filter(({ name }) => name !== here(lock));

/** The other clusters in which the lock has spec.suspend. @param {Lock} lock */
export const pausedBy = (lock) => others(lock).flatMap(({ name, suspended }) => (suspended ? [name] : []));

/** The other clusters that have a candidate. @param {Lock} lock */
export const otherCandidates = (lock) => others(lock).flatMap(({ name, candidates }) => (candidates ? [name] : []));

/** Whether any cluster asks for a pause. @param {Lock} lock */
export const isSuspended = (lock) => Boolean(lock.spec.suspend) || pausedBy(lock).length > 0;

/** Whether a pod of another cluster may hold or pause the lock although the status does not show it. @param {Lock} lock */
export const isBlind = (lock) => Boolean(here(lock)) && shares(lock).length === 0 && holders(lock).length === 0;

/** @param {string[]} names */
export const clusters = (names) => `cluster${names.length === 1 ? "" : "s"} ${names.join(", ")}`;

/** A dot alone proves nothing, because the name of a pod may have one. @param {Lock} lock @param {Turn} turn */
export function clusterOf(lock, { pod, message }) {
  const name = /\.([^.]*)$/.exec(pod)?.[1];
  // The status lists no clusters without a quorum, and none that was removed.
  const isOther =
    shares(lock).some((share) => share.name === name) || pod === elsewhere(lock)?.pod || message === ENDED_ELSEWHERE;
  return here(lock) && name && isOther ? name : here(lock);
}

/**
 * Whether pods of another cluster may have held the lock after a turn without a trace here. The operator sees their turns only
 * while it reaches the nodes, and their times come from other clocks.
 * @param {Lock} lock @param {Turn} before @param {Turn} next
 */
export const endsUnseen = (lock, before, next) =>
  Boolean(here(lock)) &&
  before.ended !== "Suspended" &&
  (before.cluster !== here(lock) || next.cluster !== here(lock) || before.ended === "LostQuorum");

/** The condition Held stays False when a turn of another cluster ends, so only the history has that time. @param {Lock} lock */
export function freeSince(lock) {
  const ends = here(lock) ? (lock.status?.history ?? []).map(({ until }) => time(until)) : [];
  return Math.max(time(condition(lock, "Held").lastTransitionTime), ...ends);
}

/** Counts the pods of other clusters that can take over, or acquire keys. @param {Lock} lock */
export function standbyElsewhere(lock) {
  const holding = elsewhere(lock)?.cluster;
  return isSuspended(lock)
    ? 0
    : others(lock).reduce((sum, { name, candidates = 0 }) => sum + Math.max(0, candidates - Number(name === holding)), 0);
}

/** Says which clusters could not take the lock over. @param {Lock} lock */
export function noStandby(lock) {
  const { reason, message } = condition(lock, "StandbyReady");
  return reason === "NoStandby" ? message : undefined;
}

/** Says why the clusters of a set do not agree. @param {NodeSet | undefined} set */
export function disagreement(set) {
  const { status, message } = condition(set ?? {}, "ClustersAgree");
  return status === "False" ? message : undefined;
}

/** Says what a cluster does about a lock. @param {Lock} lock @param {Share} share */
export function role(lock, { name, candidates, suspended }) {
  if (suspended) return "pauses it";
  if (holders(lock)[0]?.cluster === name) return "holds it";
  if (!candidates) return "has no candidate";
  if (isSuspended(lock)) return "paused";
  return isMutex(lock) ? "acquires keys" : "can take over";
}
