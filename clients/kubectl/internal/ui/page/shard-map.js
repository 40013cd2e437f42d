// The map of an open lock's shards: a box for each pod, with a cell for each of its shards.

/** @import { Lock } from "./picture.js" */
import { h } from "./dom.js";
import { slotOf, time } from "./picture.js";
import { rising } from "./shards.js";
import { compare, moment } from "./words.js";

/** @param {Lock} lock */
export function map(lock) {
  const { withoutOwner = [], restless = [] } = lock.shards ?? {};
  const owners = [...new Set(lock.holders.map(({ pod }) => pod))].sort(compare);

  /** @param {number} shard */
  const cell = (shard) => {
    const turn = lock.holders.find((each) => slotOf(each) === shard);
    const isRestless = restless.includes(shard);
    const state = turn ? `since ${moment(time(turn.since))}, with token ${turn.fencingToken}` : "has no owner";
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
    owners.map((pod) => box(pod, rising(lock.holders.filter((turn) => turn.pod === pod).map(slotOf)), "owned")),
  );
}
