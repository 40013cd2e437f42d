// What an open lock shows: each pod and why, the last turns as text, and the votes of its nodes.

/** @import { Child } from "./dom.js" */
/** @import { Lock, Sharing, State, Turn } from "./picture.js" */
/** @import { View } from "./row.js" */
import { connection } from "./connection.js";
import { h } from "./dom.js";
import { endedBadly, SHORTEST_GAP_SECONDS, vacancyBefore } from "./lanes.js";
import { isMutex, time } from "./picture.js";
import { map } from "./shard-map.js";
import { moves, shardsText } from "./shards.js";
import { count, moment, span, withDetail } from "./words.js";

/** @type {Record<State, string>} */
export const SIGNS = { holds: "●", ready: "○", waits: "◔", paused: "‖", starts: "…", cannot: "✕", off: "–", ended: "–" };

/** @param {Lock} lock @param {View} view */
export function details(lock, view) {
  const { next, sharing, preferred } = lock;
  return h(
    "section",
    {},
    next && h("p", { key: "next" }, h("code", {}, withOptions(next)), copyButton("Copy command", next, view)),
    sharing && clusters(sharing, view),
    lock.shards && map(lock),
    preferred && h("p", { key: "preferred", class: "preferred" }, h("span", { class: "soft" }, "Preferred: "), preferred),
    pods(lock, view),
    lock.turns.length > 0 && (lock.shards ? shardMoves(lock, view.now) : turns(lock, view.now)),
    h("div", { key: "facts" }, votes(lock), h("p", { class: "soft" }, facts(lock))),
  );
}

const CAPTIONS = { clusters: "Clusters", "pods-of-lock": "Pods", turns: "History" };

/** A plugin's options must follow its name. @param {string} command */
const withOptions = (command) => command.replace(/^kubectl( holdfast)?/, (program) => program + connection.options);

/** @param {keyof typeof CAPTIONS} name @param {Child[]} headings @param {Child[]} rows */
const table = (name, headings, rows) =>
  h(
    "table",
    { key: name, class: name },
    h("caption", {}, CAPTIONS[name]),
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
function clusters({ here, clusters: all, faults = [], pendingHandOver }, view) {
  const rows = all.map(({ name, candidates, role, handOver }) =>
    h(
      "tr",
      { key: name },
      h("td", { class: "mono" }, name, name === here && h("span", { class: "soft" }, " (this one)")),
      h("td", {}, `${candidates}`),
      h("td", { class: candidates ? undefined : "bad" }, role),
      h("td", {}, handOver && copyButton("Copy hand-over command", handOver, view)),
    ),
  );
  return h(
    "div",
    { key: "clusters" },
    rows.length > 0
      ? table("clusters", ["Cluster", "Candidates", "State", h("span", { class: "spoken" }, "Command")], rows)
      : h("p", { class: "soft" }, `This is cluster ${here}. The others are unknown, because too few Redis nodes answer.`),
    faults.map((fault) => h("p", { class: "bad" }, fault)),
    pendingHandOver !== undefined && h("p", { class: "soft" }, withDetail("Hand-over", pendingHandOver)),
  );
}

/** @param {Lock} lock @param {View} view */
function pods(lock, view) {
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
        h("span", { "aria-hidden": true }, `${SIGNS[verdict.state]} `),
        verdict.state === "holds" ? h("b", {}, "holds") : verdict.state,
      ),
      h("td", { class: tone }, verdict.why, verdict.rankText && h("span", { class: "soft" }, ` · rank ${verdict.rankText}`)),
      h("td", { class: "soft" }, verdict.node),
      h("td", {}, verdict.handOver && copyButton("Copy hand-over command", verdict.handOver, view)),
    );
  });
  return table("pods-of-lock", ["Pod", "State", "Reason", "Kubernetes node", h("span", { class: "spoken" }, "Command")], rows);
}

/** @param {string} label @param {string} command @param {View} view */
const copyButton = (label, command, { copy, copied }) =>
  h(
    "button",
    { type: "button", title: withOptions(command), "aria-live": "polite", onclick: () => copy(withOptions(command)) },
    copied?.command === withOptions(command) ? copied.result : label,
  );

/** @param {Lock} lock @param {number} now */
function turns(lock, now) {
  const rows = lock.turns
    .toReversed()
    .map((turn) =>
      h(
        "tr",
        { key: `${turn.slot} ${turn.fencingToken} ${turn.since}` },
        h("td", { class: "mono" }, turn.pod, turn.slot !== undefined && h("span", { class: "soft" }, ` slot ${turn.slot}`)),
        course(lock, turn, now),
        h("td", { class: "mono soft" }, `${turn.fencingToken}`),
      ),
    );
  return table("turns", ["Holder", "Start", "Duration", "End reason", "Gap", "Token"], rows);
}

const MOST_MOVES = 10;

/** Shards that moved together have one row. The map has their tokens. @param {Lock} lock @param {number} now */
function shardMoves(lock, now) {
  const all = moves(lock.turns).toReversed();
  const rows = all
    .slice(0, MOST_MOVES)
    .map((move) =>
      h(
        "tr",
        { key: `${move.slot} ${move.fencingToken} ${move.since}` },
        h("td", { class: "mono" }, move.pod),
        course(lock, move, now),
        h("td", {}, shardsText(move.shards)),
      ),
    );
  return h(
    "div",
    { key: "moves" },
    table("turns", ["Holder", "Start", "Duration", "End reason", "Gap", "Shards"], rows),
    all.length > rows.length && h("p", { class: "soft" }, `kubectl holdfast history has ${all.length - rows.length} more.`),
  );
}

/** @param {Lock} lock @param {Turn} turn @param {number} now */
const course = (lock, turn, now) => [
  h("td", {}, moment(time(turn.since))),
  h("td", {}, span((turn.until ? time(turn.until) : now) - time(turn.since))),
  h("td", { class: endedBadly(turn) ? "bad" : undefined }, end(turn)),
  before(lock, turn),
];

/** @type {Map<string | undefined, string>} */
const ENDS = new Map([
  ["Released", "released"],
  ["HandedOver", "handed over"],
  ["Vanished", "vanished"],
  ["LostQuorum", "lost its quorum"],
  ["Unhealthy", "was not healthy"],
  ["PodDeleted", "its pod was deleted"],
  ["Unknown", "ended"],
  ["Suspended", "paused"],
]);

/** A later operator may know more words. Events have none. @param {Turn} turn */
const end = (turn) => (turn.until ? withDetail(ENDS.get(turn.ended) ?? turn.ended ?? "ended", turn.message) : "still holds");

/** @param {Lock} lock @param {Turn} turn */
function before(lock, turn) {
  if (turn.gapSeconds === undefined) return h("td", {});
  if (turn.gapSeconds < SHORTEST_GAP_SECONDS) return h("td", { class: "soft" }, `gap under ${SHORTEST_GAP_SECONDS} s`);
  const vacancy = vacancyBefore(lock, turn);
  return h(
    "td",
    { class: vacancy === "gap" ? "bad" : "soft" },
    `${vacancy === "gap" ? "nobody" : vacancy} for ${span(turn.gapSeconds * 1000)}`,
  );
}

/** @param {Lock} lock */
function votes({ redis }) {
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
      .map(({ name, state, reason }) => h("p", { class: "bad" }, withDetail(`${name} is ${state}`, reason))),
  ];
}

/** @param {Lock} lock */
function facts(lock) {
  const { leaseDuration, lockDelay = "0s" } = lock;
  const delay = /[1-9]/.test(lockDelay) ? `, plus a delay of ${lockDelay}` : "";
  const lease = `After a crash, the lease expires within ${leaseDuration}${delay}.`;
  const acquired = `Acquired ${count(lock.transitions, "time")}${lock.sharing ? " in this cluster" : ""}.`;
  return isMutex(lock) ? lease : `${lease} ${acquired}`;
}
