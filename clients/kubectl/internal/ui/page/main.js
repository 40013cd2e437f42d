// The start of the page. Data flows one way: cluster.js reads, entries.js applies the rules, and overview.js draws.

/** @import { Choices } from "./choices.js" */
/** @import { Actions } from "./overview.js" */
import { Api } from "./api.js";
import { isNamespace, readChoices, SCALES, writeChoices } from "./choices.js";
import { Cluster } from "./cluster.js";
import { element } from "./dom.js";
import { listenToKeys } from "./keyboard.js";
import { isOld } from "./notes.js";
import { drawPage } from "./overview.js";

/** A hand-over changes a lock and two pods. One drawing shows them together. */
const BETWEEN_DRAWINGS = 100;

const api = new Api();
const namespace = /** @type {HTMLInputElement} */ (element("namespace"));
const filter = /** @type {HTMLInputElement} */ (element("filter"));
/** @type {Actions} */
const actions = { choose, copy, copied: undefined };

let choices = readChoices(location.hash);
let cluster = new Cluster(api, choices.namespace, drawSoon);
let view = drawPage(cluster, choices, actions, api.now());
let isPlanned = false;

function drawNow() {
  // An old picture keeps its time. Otherwise it would claim that the holders still hold.
  view = drawPage(cluster, choices, actions, isOld(cluster) ? view.now : api.now());
}

function drawSoon() {
  if (isPlanned || document.hidden) return;
  isPlanned = true;
  setTimeout(() => {
    isPlanned = false;
    drawNow();
  }, BETWEEN_DRAWINGS);
}

/** A hidden tab leaves its connections to the other tabs. */
function connect() {
  if (document.hidden || (cluster.namespace && !isNamespace(cluster.namespace))) cluster.stop();
  else cluster.start();
}

/** @param {Partial<Choices>} change */
function choose(change) {
  choices = { ...choices, ...change };
  if (choices.namespace !== cluster.namespace) {
    cluster.stop();
    cluster = new Cluster(api, choices.namespace, drawSoon);
    connect();
  }
  drawNow();
  history.replaceState(null, "", writeChoices(choices));
}

function fillFields() {
  namespace.value = choices.namespace;
  filter.value = choices.filter;
}

/** @param {string} command */
async function copy(command) {
  const result = await navigator.clipboard.writeText(command).then(
    () => "Copied",
    () => "Not allowed",
  );
  const copied = { command, result };
  actions.copied = copied;
  drawNow();
  setTimeout(() => {
    if (actions.copied === copied) actions.copied = undefined;
  }, 1500);
}

namespace.addEventListener("change", () => choose({ namespace: namespace.value.trim() }));
filter.addEventListener("input", () => choose({ filter: filter.value }));
addEventListener("hashchange", () => {
  choose(readChoices(location.hash));
  fillFields();
});
document.addEventListener("visibilitychange", connect);
listenToKeys(filter, () => choose({ scale: SCALES[(SCALES.indexOf(view.scale) + 1) % SCALES.length] }));
setInterval(drawSoon, 1000);
fillFields();
connect();
