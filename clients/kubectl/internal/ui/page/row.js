// Renders a lock's row, which expands to show its details.

/** @import { TimeScale } from "./choices.js" */
/** @import { Lock } from "./picture.js" */
import { POD_STATE_SYMBOLS, renderDetails } from "./details.js";
import { h } from "./dom.js";
import { isMutex, lockKey, parseTime } from "./picture.js";
import { renderTimeline } from "./timeline.js";
import { formatCount, formatDuration } from "./words.js";

/**
 * @typedef {object} View The display state and callbacks that all rows share in one render.
 * @property {number} now
 * @property {TimeScale} scale
 * @property {boolean} withNamespace
 * @property {Set<string>} open
 * @property {(key: string) => void} toggle
 * @property {{command: string, result: string} | undefined} copied
 * @property {(command: string) => void} copy
 */

const GROUP_MARKERS = { "needs-you": ["!", "needs you"], fine: ["✓", "fine"], idle: ["–", "idle"] };
const MAX_POD_SYMBOLS = 5;

/** @param {Lock} lock @param {View} view */
export function renderLockRow(lock, view) {
  const key = lockKey(lock);
  const isOpen = view.open.has(key);
  const [mark, spoken] = GROUP_MARKERS[lock.group];
  const tone = lock.group === "needs-you" ? "bad" : "soft";
  const by = formatHolder(lock);
  /** @param {MouseEvent} event */
  const onclick = (event) => {
    event.preventDefault();
    view.toggle(key);
  };
  return h(
    "details",
    { key, class: lock.group, open: isOpen ? "" : undefined, "data-lock": key },
    h(
      "summary",
      { onclick },
      h("span", { class: "mark", role: "img", "aria-label": spoken }, mark),
      h(
        "span",
        { class: "name" },
        view.withNamespace && h("span", { class: "soft" }, `${lock.namespace}/`, h("wbr", {})),
        h("b", {}, lock.name),
      ),
      h("span", { class: lock.holders.length > 0 ? "by" : `by ${tone}` }, by),
      renderPodSymbols(lock),
      h("span", { class: "for soft" }, formatTimeSinceChange(lock, view.now)),
      isMutex(lock)
        ? h("span", { class: "keyed soft" }, "each key has its own holder")
        : renderTimeline(lock, view.scale, view.now),
      lock.why && h("span", { class: `why ${tone}` }, lock.why),
    ),
    isOpen && renderDetails(lock, view),
  );
}

/** @param {Lock} lock */
function formatHolder(lock) {
  const { holders, shards, slots } = lock;
  if (isMutex(lock)) return "(keys)";
  if (shards) {
    const pods = new Set(holders.map(({ pod }) => pod)).size;
    const owned = `${shards.of - shards.withoutOwner.length} of ${shards.of} shards`;
    return pods > 0 ? `${owned} on ${formatCount(pods, "pod")}` : owned;
  }
  if (holders.length === 0) return lock.holderUnknown ? "unknown" : "nobody";
  return slots > 1 ? `${holders.length} of ${slots} slots` : holders[0].pod;
}

/** @param {Lock} lock @param {number} now */
function formatTimeSinceChange(lock, now) {
  const starts = lock.holders.map((term) => parseTime(term.since));
  const since = starts.length > 0 ? Math.max(...starts) : parseTime(lock.pausedSince ?? lock.freeSince);
  return isMutex(lock) || !Number.isFinite(since) ? "" : formatDuration(now - since);
}

/** @param {Lock} lock */
function renderPodSymbols(lock) {
  const living = lock.pods.filter(({ state }) => state !== "off" && state !== "ended");
  const states = [...new Set(living.map(({ state }) => state))];
  const spoken = states.map((state) => `${living.filter((pod) => pod.state === state).length} ${state}`).join(", ") || "no pods";
  return h(
    "span",
    { class: "pods soft", role: "img", "aria-label": spoken, title: spoken },
    living
      .slice(0, MAX_POD_SYMBOLS)
      .map((pod) => h("span", { class: pod.needsPerson ? "bad" : undefined }, POD_STATE_SYMBOLS[pod.state])),
    living.length > MAX_POD_SYMBOLS && "+",
  );
}
