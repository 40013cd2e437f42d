// The page's entry point. Data flows one way: the server diagnoses, feed.js reads its snapshots, and overview.js renders them.

/** @import { Choices } from "./choices.js" */
/** @import { Actions } from "./overview.js" */
import { formatChoices, isNamespace, parseChoices, TIME_SCALES } from "./choices.js";
import { elementById } from "./dom.js";
import { SnapshotStream } from "./feed.js";
import { listenToKeys } from "./keyboard.js";
import { drawPage } from "./overview.js";

const namespace = /** @type {HTMLInputElement} */ (elementById("namespace"));
const filter = /** @type {HTMLInputElement} */ (elementById("filter"));
/** @type {Actions} */
const actions = { choose: updateChoices, copy: copyToClipboard, copied: undefined };

let choices = parseChoices(location.hash);
let feed = new SnapshotStream(choices.namespace, drawSoon);
let view = drawPage(feed, choices, actions);
let isDrawScheduled = false;

function drawNow() {
  view = drawPage(feed, choices, actions);
}

/** Schedules a render, so that snapshots that arrive together cause only one. */
function drawSoon() {
  if (isDrawScheduled || document.hidden) return;
  isDrawScheduled = true;
  setTimeout(() => {
    isDrawScheduled = false;
    drawNow();
  });
}

/**
 * Starts or stops the stream. A hidden tab disconnects, which frees a connection for other tabs and ends the server's watches.
 */
function syncConnection() {
  if (document.hidden || (feed.namespace && !isNamespace(feed.namespace))) feed.stop();
  else void feed.start();
}

/** @param {Partial<Choices>} change */
function updateChoices(change) {
  choices = { ...choices, ...change };
  if (choices.namespace !== feed.namespace) {
    feed.stop();
    feed = new SnapshotStream(choices.namespace, drawSoon);
    syncConnection();
  }
  drawNow();
  history.replaceState(null, "", formatChoices(choices));
}

function syncInputFields() {
  namespace.value = choices.namespace;
  filter.value = choices.filter;
}

/** @param {string} command */
async function copyToClipboard(command) {
  const result = await navigator.clipboard.writeText(command).then(
    () => "Copied",
    () => "Not allowed",
  );
  const copied = { command, result };
  actions.copied = copied;
  drawNow();
  setTimeout(() => {
    if (actions.copied === copied) actions.copied = undefined;
    drawSoon();
  }, 1500);
}

namespace.addEventListener("change", () => updateChoices({ namespace: namespace.value.trim() }));
filter.addEventListener("input", () => updateChoices({ filter: filter.value }));
addEventListener("hashchange", () => {
  updateChoices(parseChoices(location.hash));
  syncInputFields();
});
document.addEventListener("visibilitychange", syncConnection);
listenToKeys(filter, () => updateChoices({ scale: TIME_SCALES[(TIME_SCALES.indexOf(view.scale) + 1) % TIME_SCALES.length] }));
syncInputFields();
syncConnection();
