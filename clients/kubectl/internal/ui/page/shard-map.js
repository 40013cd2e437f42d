// The map of an open lock's shards: a box for each pod, with a cell for each of its shards.

/** @import { Entry } from "./entries.js" */
import { h } from "./dom.js";
import { holders, time } from "./objects.js";
import { shardsOf } from "./shards.js";
import { slotOf } from "./turns.js";
import { compare, moment } from "./words.js";

/** @param {Entry} entry */
export function map({ lock, assessment }) {
  const { withoutOwner = [], restless = [] } = assessment.shards ?? {};
  const owners = [...new Set(holders(lock).map(({ pod }) => pod))].sort(compare);

  /** @param {number} shard */
  const cell = (shard) => {
    const turn = holders(lock).find((each) => slotOf(each) === shard);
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
    withoutOwner.length > 0 && box("✕ no owner", withoutOwner, assessment.group === "idle" ? "unowned" : "unowned bad"),
    owners.map((pod) => box(pod, shardsOf(lock, pod), "owned")),
  );
}
