// Which pods a lock prefers. This is rules/prefer.go of the plugin; testdata/examples.json tests both.

/** @import { Lock, Pod } from "./objects.js" */
import { condition } from "./objects.js";
import { withDetail } from "./words.js";

/** @param {Lock} lock */
export const prefers = (lock) => (lock.spec.prefer ?? []).length > 0;

/** The first entry whose labels the pod has all, from 0 for the best. Other pods come last. @param {Lock} lock @param {Pod} pod */
export function rank({ spec: { prefer = [] } }, { metadata: { labels = {} } }) {
  const first = prefer.findIndex((entry) => Object.entries(entry).every(([key, value]) => labels[key] === value));
  return first < 0 ? prefer.length : first;
}

/** Writes a rank with the labels that give it. @param {Lock} lock @param {number} number */
export function rankText(lock, number) {
  const labels = Object.entries(lock.spec.prefer?.[number] ?? {}).map(([key, value]) => `${key}=${value}`);
  return `${number} (${labels.sort().join(",") || "no entry matches"})`;
}

/** Writes the condition of that name. @param {Lock} lock */
export function preferred(lock) {
  const { type, reason, message } = condition(lock, "Preferred");
  return type ? withDetail(reason, message) : "the operator has not said whether the best pod holds it";
}
