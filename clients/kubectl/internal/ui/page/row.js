// The line of a lock, which opens to show its details.

/** @import { Scale } from "./choices.js" */
/** @import { Entry } from "./entries.js" */
import { details, SIGNS } from "./details.js";
import { h } from "./dom.js";
import { isLiving } from "./lock-rules.js";
import { condition, holders, isMutex, isPaused, isShards, shardCount, time } from "./objects.js";
import { withoutOwner } from "./shards.js";
import { freeSince, isBlind } from "./sharing.js";
import { timeline } from "./timeline.js";
import { count, span } from "./words.js";

/**
 * @typedef {object} View How the page shows all locks at this instant.
 * @property {number} now
 * @property {Scale} scale
 * @property {boolean} withNamespace
 * @property {Set<string>} open
 * @property {(key: string) => void} toggle
 * @property {{command: string, result: string} | undefined} copied
 * @property {(command: string) => void} copy
 */

const MARKS = { "needs-you": ["!", "needs you"], fine: ["✓", "fine"], idle: ["–", "idle"] };
const MOST_SIGNS = 5;

/** @param {Entry} entry @param {View} view */
export function row(entry, view) {
  const { key, lock, assessment } = entry;
  const isOpen = view.open.has(key);
  const [mark, spoken] = MARKS[assessment.group];
  const tone = assessment.group === "needs-you" ? "bad" : "soft";
  const by = heldBy(entry);
  /** @param {MouseEvent} event */
  const onclick = (event) => {
    event.preventDefault();
    view.toggle(key);
  };
  return h(
    "details",
    { key, class: assessment.group, open: isOpen ? "" : undefined, "data-lock": key },
    h(
      "summary",
      { onclick },
      h("span", { class: "mark", role: "img", "aria-label": spoken }, mark),
      h(
        "span",
        { class: "name", title: key },
        view.withNamespace && h("span", { class: "soft" }, `${lock.metadata.namespace}/`),
        h("b", {}, lock.metadata.name),
      ),
      h("span", { class: holders(lock).length > 0 ? "by" : `by ${tone}`, title: by }, by),
      signs(entry),
      h("span", { class: "for soft" }, sinceChange(entry, view.now)),
      isMutex(lock) ? h("span", { class: "keyed soft" }, "each key has its own holder") : timeline(entry, view.scale, view.now),
      assessment.why && h("span", { class: `why ${tone}` }, assessment.why),
    ),
    isOpen && details(entry, view),
  );
}

/** @param {Entry} entry */
function heldBy({ lock }) {
  const slots = lock.spec.holders ?? 1;
  if (isMutex(lock)) return "(keys)";
  if (isShards(lock)) {
    const pods = new Set(holders(lock).map(({ pod }) => pod)).size;
    const owned = `${shardCount(lock) - withoutOwner(lock).length} of ${shardCount(lock)} shards`;
    return pods > 0 ? `${owned} on ${count(pods, "pod")}` : owned;
  }
  if (isBlind(lock) && !isPaused(lock)) return "unknown";
  if (holders(lock).length === 0) return condition(lock, "Degraded").reason === "PodNotReporting" ? "unknown" : "nobody";
  return slots > 1 ? `${holders(lock).length} of ${slots} slots` : holders(lock)[0].pod;
}

/** @param {Entry} entry @param {number} now */
function sinceChange({ lock }, now) {
  const starts = holders(lock).map((turn) => time(turn.since));
  const vacant = isPaused(lock) ? time(condition(lock, "Suspended").lastTransitionTime) : freeSince(lock);
  const since = starts.length > 0 ? Math.max(...starts) : vacant;
  return isMutex(lock) || !Number.isFinite(since) ? "" : span(now - since);
}

/** @param {Entry} entry */
function signs({ assessment }) {
  const living = assessment.pods.filter(isLiving);
  const states = [...new Set(living.map(({ state }) => state))];
  const spoken = states.map((state) => `${living.filter((pod) => pod.state === state).length} ${state}`).join(", ") || "no pods";
  return h(
    "span",
    { class: "pods soft", role: "img", "aria-label": spoken, title: spoken },
    living.slice(0, MOST_SIGNS).map((pod) => h("span", { class: pod.needsPerson ? "bad" : undefined }, SIGNS[pod.state])),
    living.length > MOST_SIGNS && "+",
  );
}
