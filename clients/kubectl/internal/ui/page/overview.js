// Renders the whole page from the last snapshot and the user's view settings.

/** @import { Choices } from "./choices.js" */
/** @import { SnapshotStream } from "./feed.js" */
/** @import { Lock } from "./picture.js" */
/** @import { View } from "./row.js" */
import { HEALTH_GROUPS, isNamespace, TIME_SCALES } from "./choices.js";
import { connection } from "./connection.js";
import { draw, elementById, h } from "./dom.js";
import { lockKey, parseTime } from "./picture.js";
import { renderLockRow } from "./row.js";
import { axisTicks, timeZoneName } from "./ticks.js";
import { compareStrings, formatTimestamp } from "./words.js";

/** @typedef {Pick<View, "copy" | "copied"> & {choose: (change: Partial<Choices>) => void}} Actions */

/** With at most this many locks, all are expanded initially. */
const MAX_LOCKS_OPEN_BY_DEFAULT = 3;
/** With more locks than this, the list uses compact rows. */
const DENSE_LAYOUT_THRESHOLD = 40;

/** @param {SnapshotStream} feed @param {Choices} choices @param {Actions} actions */
export function drawPage(feed, choices, actions) {
  const { now, locks, isStale } = feed;
  const all = [...(locks?.values() ?? [])].sort(
    (one, other) =>
      HEALTH_GROUPS.indexOf(one.group) - HEALTH_GROUPS.indexOf(other.group) || compareStrings(lockKey(one), lockKey(other)),
  );
  const open = choices.open ?? new Set(all.length <= MAX_LOCKS_OPEN_BY_DEFAULT ? all.map(lockKey) : []);
  const areNew = all.length > 0 && all.every((lock) => now - parseTime(lock.created) < TIME_SCALES[0].millis);
  /** @type {View} */
  const view = {
    ...actions,
    now,
    open,
    scale: choices.scale ?? TIME_SCALES[areNew ? 0 : 1],
    withNamespace: !choices.namespace,
    toggle: (key) => actions.choose({ open: new Set(open.has(key) ? [...open].filter((each) => each !== key) : [...open, key]) }),
  };
  const shown = all.filter((lock) => (!choices.only || lock.group === choices.only) && matchesFilter(lock, choices.filter));
  const lines = warningLines(feed);
  const urgent = all.filter((lock) => lock.group === "needs-you").length;
  const title = (urgent > 0 ? `(${urgent}) Locks` : "Locks") + (connection.cluster && ` in ${connection.cluster}`);

  if (document.title !== title) document.title = title;
  document.body.classList.toggle("old", isStale);
  elementById("locks").classList.toggle("dense", all.length > DENSE_LAYOUT_THRESHOLD);
  draw("cluster", connection.cluster ? [h("span", { class: "soft" }, "in cluster "), h("b", {}, connection.cluster)] : []);
  draw("groups", locks ? renderGroupButtons(all, choices, actions) : []);
  draw("live", [isStale ? h("span", { class: "bad" }, "not live") : locks && h("span", { class: "on" }, "live")]);
  draw(
    "notes",
    lines.map((line) => h("p", {}, line)),
  );
  elementById("locks").style.setProperty("--last-tick", `${axisTicks(view.scale, now)[0].right}%`);
  elementById("locks").style.setProperty("--tick-step", `${(100 * view.scale.step) / view.scale.millis}%`);
  draw("axis", renderTimeAxis(view, actions));
  draw(
    "locks",
    shown.length > 0 ? shown.map((lock) => renderLockRow(lock, view)) : [h("p", {}, emptyListMessage(feed, all, lines))],
  );
  return view;
}

/**
 * Whether each search word occurs in the name of the lock, of one of its pods, or of their Kubernetes nodes.
 * @param {Lock} lock @param {string} words
 */
function matchesFilter(lock, words) {
  const names = [lockKey(lock), ...lock.pods.flatMap(({ pod, node }) => [pod, node])].join(" ").toLowerCase();
  return words
    .toLowerCase()
    .split(/\s+/)
    .every((word) => names.includes(word));
}

/** Returns the messages that say what the snapshot lacks, or why it is stale. @param {SnapshotStream} feed */
function warningLines({ namespace, notes: served, operatorAwaySince }) {
  if (namespace && !isNamespace(namespace))
    return [`"${namespace}" is no name of a namespace. Use lower-case letters, digits and "-".`];
  if (!operatorAwaySince) return served;
  return [
    ...served,
    `The operator has been away since ${formatTimestamp(parseTime(operatorAwaySince))}. Locks still move between running pods, but this page does not show that. Run kubectl holdfast check.`,
  ];
}

/** @param {Lock[]} all @param {Choices} choices @param {Actions} actions */
const renderGroupButtons = (all, { only }, { choose }) =>
  HEALTH_GROUPS.map((group) => {
    const number = all.filter((lock) => lock.group === group).length;
    const isUrgent = group === "needs-you";
    const onclick = () => choose({ only: only === group ? undefined : group });
    const words = isUrgent ? `need${number === 1 ? "s" : ""} you` : group;
    return h(
      "button",
      { type: "button", class: isUrgent && number > 0 ? "bad" : undefined, "aria-pressed": only === group, onclick },
      `${number} ${words}`,
    );
  });

/** @param {View} view @param {Actions} actions */
function renderTimeAxis({ scale: chosen, now }, { choose }) {
  const scales = TIME_SCALES.map((scale) =>
    h("button", { type: "button", "aria-pressed": scale === chosen, onclick: () => choose({ scale }) }, scale.name),
  );
  return [
    ...["Lock", "Holder", "Pods", "Duration"].map((heading) => h("span", { "aria-hidden": true }, heading)),
    h(
      "span",
      { class: "scale" },
      h("span", { class: "zone" }, `Times in ${timeZoneName(now)}`),
      h("span", { role: "group", "aria-label": "Time shown" }, scales),
    ),
    h(
      "span",
      { class: "ticks", "aria-hidden": true },
      axisTicks(chosen, now).map(({ label, right }) => h("span", { style: { right: `${right}%` } }, label)),
    ),
  ];
}

/** @param {SnapshotStream} feed @param {Lock[]} all @param {string[]} lines */
function emptyListMessage({ locks, namespace }, all, lines) {
  if (!locks) return lines.length > 0 ? "No locks could be read." : "Loading …";
  if (all.length > 0) return "No lock matches.";
  return namespace ? `Namespace ${namespace} has no locks. Clear the namespace above to see all.` : "There are no locks.";
}
