// Renders the details of an expanded lock: the state of each pod, the recent terms, and the votes of its Redis nodes.

/** @import { Child } from "./dom.js" */
/** @import { Lock, Sharing, State, Term } from "./picture.js" */
/** @import { View } from "./row.js" */
import { connection } from "./connection.js";
import { h } from "./dom.js";
import { classifyGapAfter, endedInFailure, MIN_GAP_SECONDS } from "./lanes.js";
import { isMutex, parseTime, slotOf } from "./picture.js";
import { renderShardMap } from "./shard-map.js";
import { formatShards, groupShardMoves } from "./shards.js";
import { appendDetail, formatCount, formatDuration, formatTimestamp } from "./words.js";

/** @type {Record<State, string>} */
export const POD_STATE_SYMBOLS = {
  holds: "●",
  ready: "○",
  waits: "◔",
  paused: "‖",
  starts: "…",
  cannot: "✕",
  off: "–",
  ended: "–",
};

/** @param {Lock} lock @param {View} view */
export function renderDetails(lock, view) {
  const { next, sharing, preferred } = lock;
  return h(
    "section",
    {},
    next && h("p", { key: "next" }, h("code", {}, withConnectionFlags(next)), renderCopyButton("Copy command", next, view)),
    sharing && renderClusters(sharing, view),
    lock.shards && renderShardMap(lock),
    preferred && h("p", { key: "preferred", class: "preferred" }, h("span", { class: "soft" }, "Preferred: "), preferred),
    renderPods(lock, view),
    lock.turns.length > 0 && (lock.shards ? renderShardMoves(lock, view.now) : renderTermHistory(lock, view.now)),
    h("div", { key: "facts" }, renderRedisVotes(lock), h("p", { class: "soft" }, formatLeaseSummary(lock))),
  );
}

const TABLE_CAPTIONS = { clusters: "Clusters", "pods-of-lock": "Pods", turns: "History" };

/**
 * Inserts the user's connection flags into a kubectl command. For a plugin, they must follow its name.
 * @param {string} command
 */
const withConnectionFlags = (command) => command.replace(/^kubectl( holdfast)?/, (program) => program + connection.options);

/** @param {keyof typeof TABLE_CAPTIONS} name @param {Child[]} headings @param {Child[]} rows */
const renderTable = (name, headings, rows) =>
  h(
    "table",
    { key: name, class: name },
    h("caption", {}, TABLE_CAPTIONS[name]),
    h(
      "thead",
      {},
      h(
        "tr",
        {},
        headings.map((heading) => h("th", { scope: "col" }, heading)),
      ),
    ),
    h("tbody", {}, rows),
  );

/** @param {Sharing} sharing @param {View} view */
function renderClusters({ here, clusters: all, faults = [], pendingHandOver }, view) {
  const rows = all.map(({ name, candidates, role, handOver }) =>
    h(
      "tr",
      { key: name },
      h("td", { class: "mono" }, name, name === here && h("span", { class: "soft" }, " (this one)")),
      h("td", {}, `${candidates}`),
      h("td", { class: candidates ? undefined : "bad" }, role),
      h("td", {}, handOver && renderCopyButton("Copy hand-over command", handOver, view)),
    ),
  );
  return h(
    "div",
    { key: "clusters" },
    rows.length > 0
      ? renderTable("clusters", ["Cluster", "Candidates", "State", h("span", { class: "spoken" }, "Command")], rows)
      : h("p", { class: "soft" }, `This is cluster ${here}. The others are unknown, because too few Redis nodes answer.`),
    faults.map((fault) => h("p", { class: "bad" }, fault)),
    pendingHandOver !== undefined && h("p", { class: "soft" }, appendDetail("Hand-over", pendingHandOver)),
  );
}

/** @param {Lock} lock @param {View} view */
function renderPods(lock, view) {
  if (lock.pods.length === 0)
    return h("p", { class: "soft" }, lock.podsUnknown ? "Its pods could not be read." : "No pod with a sidecar names this lock.");
  const rows = lock.pods.map((verdict) => {
    const tone = verdict.needsPerson ? "bad" : undefined;
    return h(
      "tr",
      { key: verdict.pod },
      h("td", { class: "mono" }, verdict.pod),
      h(
        "td",
        { class: tone },
        h("span", { "aria-hidden": true }, `${POD_STATE_SYMBOLS[verdict.state]} `),
        verdict.state === "holds" ? h("b", {}, "holds") : verdict.state,
      ),
      h("td", { class: tone }, verdict.why, verdict.rankText && h("span", { class: "soft" }, ` · rank ${verdict.rankText}`)),
      h("td", { class: "soft" }, verdict.node),
      h("td", {}, verdict.handOver && renderCopyButton("Copy hand-over command", verdict.handOver, view)),
    );
  });
  return renderTable(
    "pods-of-lock",
    ["Pod", "State", "Reason", "Kubernetes node", h("span", { class: "spoken" }, "Command")],
    rows,
  );
}

/** @param {string} label @param {string} command @param {View} view */
const renderCopyButton = (label, command, { copy, copied }) =>
  h(
    "button",
    {
      type: "button",
      title: withConnectionFlags(command),
      "aria-live": "polite",
      onclick: () => copy(withConnectionFlags(command)),
    },
    copied?.command === withConnectionFlags(command) ? copied.result : label,
  );

/** @param {Lock} lock @param {number} now */
function renderTermHistory(lock, now) {
  const rows = lock.turns
    .toReversed()
    .map((term) =>
      h(
        "tr",
        { key: `${term.slot} ${term.fencingToken} ${term.since}` },
        h("td", { class: "mono" }, term.pod, term.slot !== undefined && h("span", { class: "soft" }, ` slot ${term.slot}`)),
        renderTermCells(lock, term, now),
        h("td", { class: "mono soft" }, `${term.fencingToken}`),
      ),
    );
  return renderTable("turns", ["Holder", "Start", "Duration", "End reason", "Gap", "Token"], rows);
}

const MAX_MOVE_ROWS = 10;

/**
 * Renders a sharded lock's history, with one row for the shards that moved together. The shard map shows their tokens.
 * @param {Lock} lock @param {number} now
 */
function renderShardMoves(lock, now) {
  const all = groupShardMoves(lock.turns).toReversed();
  const rows = all
    .slice(0, MAX_MOVE_ROWS)
    .map((move) =>
      h(
        "tr",
        { key: `${move.slot} ${move.fencingToken} ${move.since}` },
        h("td", { class: "mono" }, move.pod),
        renderTermCells(lock, move, now),
        h("td", {}, formatShards(move.shards)),
      ),
    );
  return h(
    "div",
    { key: "moves" },
    renderTable("turns", ["Holder", "Start", "Duration", "End reason", "Gap", "Shards"], rows),
    all.length > rows.length && h("p", { class: "soft" }, `kubectl holdfast history has ${all.length - rows.length} more.`),
  );
}

/** @param {Lock} lock @param {Term} term @param {number} now */
const renderTermCells = (lock, term, now) => [
  h("td", {}, formatTimestamp(parseTime(term.since))),
  h("td", {}, formatDuration((term.until ? parseTime(term.until) : now) - parseTime(term.since))),
  h("td", { class: endedInFailure(term) ? "bad" : undefined }, formatEndReason(term)),
  renderGapCell(lock, term),
];

/** @type {Map<string | undefined, string>} */
const END_REASON_LABELS = new Map([
  ["Released", "released"],
  ["HandedOver", "handed over"],
  ["Vanished", "vanished"],
  ["LostQuorum", "lost its quorum"],
  ["Unhealthy", "was not healthy"],
  ["PodDeleted", "its pod was deleted"],
  ["Unknown", "ended"],
  ["Suspended", "paused"],
]);

/**
 * Describes why a term ended. A newer operator may write an unknown reason.
 * @param {Term} term
 */
const formatEndReason = (term) =>
  term.until ? appendDetail(END_REASON_LABELS.get(term.ended) ?? term.ended ?? "ended", term.message) : "still holds";

/** @param {Lock} lock @param {Term} term */
function renderGapCell(lock, term) {
  if (term.gapSeconds === undefined) return h("td", {});
  if (term.gapSeconds < MIN_GAP_SECONDS) return h("td", { class: "soft" }, `gap under ${MIN_GAP_SECONDS} s`);
  // The term may be a copy, if it stands for several shards, so its token finds it.
  const turns = lock.turns.filter((each) => slotOf(each) === slotOf(term));
  const kind = classifyGapAfter(turns[turns.findIndex((each) => each.fencingToken === term.fencingToken) - 1]);
  return h(
    "td",
    { class: kind === "gap" ? "bad" : "soft" },
    `${kind === "paused" ? "paused" : "nobody"} for ${formatDuration(term.gapSeconds * 1000)}`,
  );
}

/** @param {Lock} lock */
function renderRedisVotes({ redis }) {
  const { nodeSet, nodes = [], quorum } = redis;
  const signs = nodes.map(({ state }) => (state === "Voting" ? "■" : h("span", { class: "bad" }, "□")));
  return [
    h(
      "p",
      {},
      signs.length > 0 && h("span", { class: "votes", "aria-hidden": true }, signs),
      nodeSet ? `Node set ${nodeSet}: ` : "The cluster's Redis: ",
      redis.votes ?? "not known",
      quorum ? `, ${quorum} needed` : "",
    ),
    ...nodes
      .filter(({ state }) => state !== "Voting")
      .map(({ name, state, reason }) => h("p", { class: "bad" }, appendDetail(`${name} is ${state}`, reason))),
  ];
}

/** @param {Lock} lock */
function formatLeaseSummary(lock) {
  const { leaseDuration, lockDelay = "0s" } = lock;
  const delay = /[1-9]/.test(lockDelay) ? `, plus a delay of ${lockDelay}` : "";
  const lease = `After a crash, the lease expires within ${leaseDuration}${delay}.`;
  const acquired = `Acquired ${formatCount(lock.transitions, "time")}${lock.sharing ? " in this cluster" : ""}.`;
  return isMutex(lock) ? lease : `${lease} ${acquired}`;
}
