// Joins each lock with its pods, its node set and its Events, and applies the rules.

/** @import { Cluster } from "./cluster.js" */
/** @import { Past } from "./lanes.js" */
/** @import { Group } from "./lock-rules.js" */
/** @import { NodeSet } from "./objects.js" */
import { assess } from "./lock-rules.js";
import { keyOf, locksOf, serves } from "./objects.js";
import { turns } from "./turns.js";
import { compare } from "./words.js";

/** @typedef {Past & {key: string, nodeSet: NodeSet | undefined}} Entry All that the page shows about a lock. */

/** @type {Group[]} */
export const GROUPS = ["needs-you", "fine", "idle"];

/** Those that need a person come first. @param {Cluster} cluster @param {number} now @returns {Entry[]} */
export function entries(cluster, now) {
  const podsByLock = index(cluster.pods?.values() ?? [], (pod) =>
    locksOf(pod).map((name) => `${pod.metadata.namespace}/${name}`),
  );
  const eventsByLock = index(cluster.events, ({ involvedObject }) => [`${involvedObject.namespace}/${involvedObject.name}`]);
  const all = [...(cluster.locks?.values() ?? [])].map((lock) => {
    const key = keyOf(lock);
    const nodeSet = cluster.nodeSets.find((set) => serves(set, lock));
    const situation = { lock, pods: podsByLock.get(key) ?? [], podsUnknown: !cluster.pods, nodeSet };
    return { ...situation, key, assessment: assess(situation, now), turns: turns(lock, eventsByLock.get(key) ?? []) };
  });
  return all.sort(
    (one, other) => GROUPS.indexOf(one.assessment.group) - GROUPS.indexOf(other.assessment.group) || compare(one.key, other.key),
  );
}

/** Whether each word is part of the name of the lock, of one of its pods, or of their machines. @param {Entry} entry @param {string} words */
export function matches({ key, pods }, words) {
  const names = [key, ...pods.flatMap((pod) => [pod.metadata.name, pod.spec.nodeName])].join(" ").toLowerCase();
  return words
    .toLowerCase()
    .split(/\s+/)
    .every((word) => names.includes(word));
}

/** @template T @param {Iterable<T>} objects @param {(object: T) => string[]} keysOf */
function index(objects, keysOf) {
  /** @type {Map<string, T[]>} */
  const byKey = new Map();
  for (const object of objects) {
    for (const key of keysOf(object)) {
      const same = byKey.get(key) ?? [];
      same.push(object);
      byKey.set(key, same);
    }
  }
  return byKey;
}
