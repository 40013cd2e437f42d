// Renders the shard map of an expanded lock: a box for each pod, with a cell for each of its shards.

/** @import { Lock } from "./picture.js" */
import { h } from "./dom.js";
import { parseTime, slotOf } from "./picture.js";
import { sortedUnique } from "./shards.js";
import { compareStrings, formatTimestamp } from "./words.js";

/** @param {Lock} lock */
export function renderShardMap(lock) {
  const { withoutOwner = [], restless = [] } = lock.shards ?? {};
  const owners = [...new Set(lock.holders.map(({ pod }) => pod))].sort(compareStrings);

  /** @param {number} shard */
  const cell = (shard) => {
    const term = lock.holders.find((each) => slotOf(each) === shard);
    const isRestless = restless.includes(shard);
    const state = term ? `since ${formatTimestamp(parseTime(term.since))}, with token ${term.fencingToken}` : "has no owner";
    const title = `shard ${shard} ${state}${isRestless ? "; it loses its owner again and again" : ""}`;
    return h("li", { key: `${shard}`, class: isRestless ? "restless" : undefined, title }, `${shard}`, isRestless && "↻");
  };

  /** @param {string} name @param {number[]} shards @param {string} kind */
  const box = (name, shards, kind) =>
    h(
      "div",
      { key: name, class: kind },
      h("p", { class: "mono" }, name, h("span", { class: "soft" }, ` (${shards.length})`)),
      h("ul", { "aria-label": name }, shards.map(cell)),
    );

  return h(
    "div",
    { key: "shards", class: "shards", role: "group", "aria-label": "shards by pod" },
    withoutOwner.length > 0 && box("✕ no owner", withoutOwner, lock.group === "idle" ? "unowned" : "unowned bad"),
    owners.map((pod) => box(pod, sortedUnique(lock.holders.filter((term) => term.pod === pod).map(slotOf)), "owned")),
  );
}
