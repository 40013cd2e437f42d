// The user's view settings. They are stored in the URL fragment, so they survive a reload and are never sent to a server.

/** @import { Group } from "./picture.js" */

/**
 * @typedef {object} Choices
 * @property {string} namespace empty for all namespaces
 * @property {string} filter the search text
 * @property {Group | undefined} only the only health group to show
 * @property {TimeScale | undefined} scale undefined until the user chooses one
 * @property {Set<string> | undefined} open the keys of the expanded locks; undefined until the user expands or collapses one
 */

/** @typedef {{name: string, millis: number, step: number}} TimeScale The timeline's width and tick interval, in milliseconds. */

/** The health groups in display order: locks that need attention come first. @type {Group[]} */
export const HEALTH_GROUPS = ["needs-you", "fine", "idle"];

/** @type {TimeScale[]} */
export const TIME_SCALES = [
  { name: "15 min", millis: 900_000, step: 180_000 },
  { name: "hour", millis: 3_600_000, step: 600_000 },
  { name: "day", millis: 86_400_000, step: 14_400_000 },
];

/** @param {string} name */
export const isNamespace = (name) => /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name);

/** @param {string} fragment @returns {Choices} */
export function parseChoices(fragment) {
  const given = new URLSearchParams(fragment.replace(/^#/, ""));
  const open = given.get("open");
  return {
    namespace: given.get("ns") ?? "",
    filter: given.get("q") ?? "",
    only: HEALTH_GROUPS.find((group) => group === given.get("only")),
    scale: TIME_SCALES.find(({ name }) => name === given.get("last")),
    open: open === null ? undefined : new Set(open.split(",").filter(Boolean)),
  };
}

/** @param {Choices} choices */
export function formatChoices({ namespace, filter, only, scale, open }) {
  const kept = new URLSearchParams();
  if (namespace) kept.set("ns", namespace);
  if (filter) kept.set("q", filter);
  if (only) kept.set("only", only);
  if (scale) kept.set("last", scale.name);
  if (open) kept.set("open", [...open].join());
  return `#${kept.toString().replaceAll("%2F", "/").replaceAll("%2C", ",")}`;
}
