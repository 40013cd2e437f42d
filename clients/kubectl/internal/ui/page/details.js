// What an open lock shows: each pod and why, the last turns as text, and the votes of its nodes.

/** @import { Child } from "./dom.js" */
/** @import { Entry } from "./entries.js" */
/** @import { Lock, Pod, Share } from "./objects.js" */
/** @import { State, Verdict } from "./pod-rules.js" */
/** @import { View } from "./row.js" */
/** @import { TurnWithGap } from "./turns.js" */
import { connection } from "./connection.js";
import { h } from "./dom.js";
import { endedBadly, SHORTEST_GAP_SECONDS, vacancyBefore } from "./lanes.js";
import { condition, elsewhere, holders, isMutex, isShards, localUrl, time } from "./objects.js";
import { preferred, prefers, rankText } from "./prefer.js";
import { map } from "./shard-map.js";
import { moves, shardsText } from "./shards.js";
import { disagreement, here, isSuspended, noStandby, role, shares } from "./sharing.js";
import { count, moment, span, withDetail } from "./words.js";

/** @type {Record<State, string>} */
export const SIGNS = { holds: "●", ready: "○", waits: "◔", paused: "‖", starts: "…", cannot: "✕", off: "–", ended: "–" };

/** @param {Entry} entry @param {View} view */
export function details(entry, view) {
  const { lock, assessment } = entry;
  const { name, namespace } = lock.metadata;
  const next = assessment.next ?? (isMutex(lock) ? `kubectl holdfast keys ${name} -n ${namespace}` : undefined);
  return h(
    "section",
    {},
    next &&
      !entry.pods.some(localUrl) &&
      h("p", { key: "next" }, h("code", {}, withOptions(next)), copyButton("Copy command", next, view)),
    here(lock) !== undefined && clusters(entry, view),
    isShards(lock) && map(entry),
    prefers(lock) &&
      h("p", { key: "preferred", class: "preferred" }, h("span", { class: "soft" }, "Preferred: "), preferred(lock)),
    pods(entry, view),
    entry.turns.length > 0 && (isShards(lock) ? shardMoves(entry, view.now) : turns(entry, view.now)),
    h("div", { key: "facts" }, votes(entry), h("p", { class: "soft" }, facts(entry))),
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

/** @param {Entry} entry @param {View} view */
function clusters({ lock, nodeSet, assessment }, view) {
  const rows = shares(lock).map((share) => {
    const command = handOverToCluster(lock, share);
    return h(
      "tr",
      { key: share.name },
      h("td", { class: "mono" }, share.name, share.name === here(lock) && h("span", { class: "soft" }, " (this one)")),
      h("td", {}, `${share.candidates ?? 0}`),
      h("td", { class: share.candidates ? undefined : "bad" }, role(lock, share)),
      h("td", {}, command && copyButton("Copy hand-over command", command, view)),
    );
  });
  const move = condition(lock, "HandedOver");
  return h(
    "div",
    { key: "clusters" },
    rows.length > 0
      ? table("clusters", ["Cluster", "Candidates", "State", h("span", { class: "spoken" }, "Command")], rows)
      : h("p", { class: "soft" }, `This is cluster ${here(lock)}. The others are unknown, because too few nodes answer.`),
    [noStandby(lock), disagreement(nodeSet)].map((why) => why && !assessment.why?.includes(why) && h("p", { class: "bad" }, why)),
    move.status === "False" && h("p", { class: "soft" }, withDetail("Hand-over", move.message)),
  );
}

/** @param {Lock} lock @param {Share} share */
function handOverToCluster(lock, share) {
  const { name, namespace } = lock.metadata;
  const [holder] = holders(lock);
  const canMove = holder && holder.cluster !== share.name && share.candidates && !isSuspended(lock);
  return canMove && areWords(name, namespace, share.name)
    ? `kubectl holdfast hand-over ${name} --to-cluster ${share.name} -n ${namespace}`
    : undefined;
}

/** A command goes into a shell, and whoever may change a pod or a status has written its words. @param {string[]} words */
const areWords = (...words) => words.every((word) => /^[\w.:/-]*$/.test(word));

/** @param {Entry} entry @param {View} view */
function pods(entry, view) {
  if (entry.pods.length === 0)
    return h(
      "p",
      { class: "soft" },
      entry.podsUnknown ? "Its pods could not be read." : "No pod with a sidecar names this lock.",
    );
  const byName = new Map(entry.pods.map((pod) => [pod.metadata.name, pod]));
  const rows = entry.assessment.pods.map((verdict) => {
    const pod = byName.get(verdict.pod);
    const command = pod && handOver(entry, pod, verdict);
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
      h(
        "td",
        { class: tone },
        verdict.why,
        verdict.rank !== undefined && h("span", { class: "soft" }, ` · rank ${rankText(entry.lock, verdict.rank)}`),
      ),
      h("td", { class: "soft" }, pod?.spec.nodeName),
      h("td", {}, command && copyButton("Copy hand-over command", command, view)),
    );
  });
  return table("pods-of-lock", ["Pod", "State", "Reason", "Kubernetes node", h("span", { class: "spoken" }, "Command")], rows);
}

/**
 * The command for a cluster has the holder's token, so an old copy does nothing.
 * @param {Entry} entry @param {Pod} pod @param {Verdict} verdict
 */
function handOver({ lock }, pod, verdict) {
  const { name, namespace } = lock.metadata;
  const [holder, ...others] = holders(lock);
  const url = localUrl(pod);
  if (isShards(lock) || !areWords(name, namespace, verdict.pod, holder?.pod ?? "", url ?? "")) return undefined;
  if (url)
    return verdict.state === "holds" && /^http:\/\/127\.0\.0\.1:\d+$/.test(url)
      ? `curl -X POST ${url}/v1/locks/${name}/resign`
      : undefined;
  if (!holder || elsewhere(lock) || others.length > 0 || !verdict.canTakeOver) return undefined;
  return `kubectl -n ${namespace} annotate --overwrite pod ${holder.pod} resign.holdfast.dev/${name}="${Number(holder.fencingToken)} ${verdict.pod}"`;
}

/** @param {string} label @param {string} command @param {View} view */
const copyButton = (label, command, { copy, copied }) =>
  h(
    "button",
    { type: "button", title: withOptions(command), "aria-live": "polite", onclick: () => copy(withOptions(command)) },
    copied?.command === withOptions(command) ? copied.result : label,
  );

/** @param {Entry} entry @param {number} now */
function turns(entry, now) {
  const rows = entry.turns
    .toReversed()
    .map((turn) =>
      h(
        "tr",
        { key: `${turn.slot} ${turn.fencingToken} ${turn.since}` },
        h("td", { class: "mono" }, turn.pod, turn.slot !== undefined && h("span", { class: "soft" }, ` slot ${turn.slot}`)),
        course(entry, turn, now),
        h("td", { class: "mono soft" }, `${turn.fencingToken}`),
      ),
    );
  return table("turns", ["Holder", "Start", "Duration", "End reason", "Gap", "Token"], rows);
}

const MOST_MOVES = 10;

/** Shards that moved together have one row. The map has their tokens. @param {Entry} entry @param {number} now */
function shardMoves(entry, now) {
  const all = moves(entry.turns).toReversed();
  const rows = all
    .slice(0, MOST_MOVES)
    .map((move) =>
      h(
        "tr",
        { key: `${move.slot} ${move.fencingToken} ${move.since}` },
        h("td", { class: "mono" }, move.pod),
        course(entry, move, now),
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

/** @param {Entry} entry @param {TurnWithGap} turn @param {number} now */
const course = (entry, turn, now) => [
  h("td", {}, moment(time(turn.since))),
  h("td", {}, span((turn.until ? time(turn.until) : now) - time(turn.since))),
  h("td", { class: endedBadly(turn) ? "bad" : undefined }, end(turn)),
  before(entry, turn),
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

/** A later operator may know more words. Events have none. @param {TurnWithGap} turn */
const end = (turn) => (turn.until ? withDetail(ENDS.get(turn.ended) ?? turn.ended ?? "ended", turn.message) : "still holds");

/** @param {Entry} entry @param {TurnWithGap} turn */
function before(entry, turn) {
  if (turn.gapSeconds === undefined) return h("td", {});
  if (turn.gapSeconds < SHORTEST_GAP_SECONDS) return h("td", { class: "soft" }, `gap under ${SHORTEST_GAP_SECONDS} s`);
  const vacancy = vacancyBefore(entry, turn);
  return h(
    "td",
    { class: vacancy === "gap" ? "bad" : "soft" },
    `${vacancy === "gap" ? "nobody" : vacancy} for ${span(turn.gapSeconds * 1000)}`,
  );
}

/** @param {Entry} entry */
function votes({ lock, nodeSet }) {
  const { nodes = [], quorum } = nodeSet?.status ?? {};
  const signs = nodes.map(({ state }) => (state === "Voting" ? "■" : h("span", { class: "bad" }, "□")));
  return [
    h(
      "p",
      {},
      signs.length > 0 && h("span", { class: "votes", "aria-hidden": true }, signs),
      lock.spec.nodeSet ? `Node set ${lock.spec.nodeSet}: ` : "The cluster's Redis: ",
      condition(lock, "NodeSetReady").message ?? "not known",
      quorum ? `, ${quorum} needed` : "",
    ),
    ...nodes
      .filter(({ state }) => state !== "Voting")
      .map(({ name, state, reason }) => h("p", { class: "bad" }, withDetail(`${name} is ${state}`, reason))),
  ];
}

/** @param {Entry} entry */
function facts({ lock }) {
  const { leaseDuration, lockDelay = "0s" } = lock.spec;
  const delay = /[1-9]/.test(lockDelay) ? `, plus a delay of ${lockDelay}` : "";
  const lease = `After a crash, the lease expires within ${leaseDuration}${delay}.`;
  const acquired = `Acquired ${count(lock.status?.transitions ?? 0, "time")}${here(lock) ? " in this cluster" : ""}.`;
  return isMutex(lock) ? lease : `${lease} ${acquired}`;
}
