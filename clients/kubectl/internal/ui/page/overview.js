// Draws the whole page from what the cluster says and what the person has chosen.

/** @import { Choices } from "./choices.js" */
/** @import { Cluster } from "./cluster.js" */
/** @import { Entry } from "./entries.js" */
/** @import { View } from "./row.js" */
import { SCALES } from "./choices.js";
import { connection } from "./connection.js";
import { draw, element, h } from "./dom.js";
import { entries, GROUPS, matches } from "./entries.js";
import { isOld, notes } from "./notes.js";
import { time } from "./objects.js";
import { row } from "./row.js";
import { ticks, timeZone } from "./ticks.js";

/** @typedef {Pick<View, "copy" | "copied"> & {choose: (change: Partial<Choices>) => void}} Actions */

/** Up to this number, locks are open at first. */
const FEW = 3;
/** Above this number, rows are lower. */
const MANY = 40;

/** @param {Cluster} cluster @param {Choices} choices @param {Actions} actions @param {number} now */
export function drawPage(cluster, choices, actions, now) {
  const all = cluster.isLoaded ? entries(cluster, now) : [];
  const open = choices.open ?? new Set(all.length <= FEW ? all.map(({ key }) => key) : []);
  const areNew = all.length > 0 && all.every(({ lock }) => now - time(lock.metadata.creationTimestamp) < SCALES[0].millis);
  /** @type {View} */
  const view = {
    ...actions,
    now,
    open,
    scale: choices.scale ?? SCALES[areNew ? 0 : 1],
    withNamespace: !choices.namespace,
    toggle: (key) => actions.choose({ open: new Set(open.has(key) ? [...open].filter((each) => each !== key) : [...open, key]) }),
  };
  const shown = all.filter(
    (entry) => (!choices.only || entry.assessment.group === choices.only) && matches(entry, choices.filter),
  );
  const lines = notes(cluster);
  const urgent = all.filter(({ assessment }) => assessment.group === "needs-you").length;
  const title = (urgent > 0 ? `(${urgent}) Locks` : "Locks") + (connection.cluster && ` in ${connection.cluster}`);

  if (document.title !== title) document.title = title;
  document.body.classList.toggle("old", isOld(cluster));
  element("locks").classList.toggle("dense", all.length > MANY);
  draw("cluster", connection.cluster ? [h("span", { class: "soft" }, "in cluster "), h("b", {}, connection.cluster)] : []);
  draw("groups", cluster.isLoaded ? groups(all, choices, actions) : []);
  draw("live", [
    isOld(cluster) ? h("span", { class: "bad" }, "not live") : cluster.isLoaded && h("span", { class: "on" }, "live"),
  ]);
  draw(
    "notes",
    lines.map((line) => h("p", {}, line)),
  );
  element("locks").style.setProperty("--last-tick", `${ticks(view.scale, now)[0].right}%`);
  element("locks").style.setProperty("--tick-step", `${(100 * view.scale.step) / view.scale.millis}%`);
  draw("axis", axis(view, actions));
  draw("locks", shown.length > 0 ? shown.map((entry) => row(entry, view)) : [h("p", {}, whyEmpty(cluster, all, lines))]);
  return view;
}

/** @param {Entry[]} all @param {Choices} choices @param {Actions} actions */
const groups = (all, { only }, { choose }) =>
  GROUPS.map((group) => {
    const number = all.filter(({ assessment }) => assessment.group === group).length;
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
function axis({ scale: chosen, now }, { choose }) {
  const scales = SCALES.map((scale) =>
    h("button", { type: "button", "aria-pressed": scale === chosen, onclick: () => choose({ scale }) }, scale.name),
  );
  return [
    ...["Lock", "Holder", "Pods", "Duration"].map((heading) => h("span", { "aria-hidden": true }, heading)),
    h(
      "span",
      { class: "scale" },
      h("span", { class: "zone" }, `Times in ${timeZone(now)}`),
      h("span", { role: "group", "aria-label": "Time shown" }, scales),
    ),
    h(
      "span",
      { class: "ticks", "aria-hidden": true },
      ticks(chosen, now).map(({ label, right }) => h("span", { style: { right: `${right}%` } }, label)),
    ),
  ];
}

/** @param {Cluster} cluster @param {Entry[]} all @param {string[]} lines */
function whyEmpty({ isLoaded, namespace }, all, lines) {
  if (!isLoaded) return lines.length > 0 ? "No locks could be read." : "Loading …";
  if (all.length > 0) return "No lock matches.";
  return namespace ? `Namespace ${namespace} has no locks. Clear the namespace above to see all.` : "There are no locks.";
}
