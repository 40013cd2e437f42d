// The start of the page. Data flows one way: the server decides, feed.js reads its pictures, and overview.js draws them.

/** @import { Choices } from "./choices.js" */
/** @import { Actions } from "./overview.js" */
import { isNamespace, readChoices, SCALES, writeChoices } from "./choices.js";
import { element } from "./dom.js";
import { Feed } from "./feed.js";
import { listenToKeys } from "./keyboard.js";
import { drawPage } from "./overview.js";

const namespace = /** @type {HTMLInputElement} */ (element("namespace"));
const filter = /** @type {HTMLInputElement} */ (element("filter"));
/** @type {Actions} */
const actions = { choose, copy, copied: undefined };

let choices = readChoices(location.hash);
let feed = new Feed(choices.namespace, drawSoon);
let view = drawPage(feed, choices, actions);
let isPlanned = false;

function drawNow() {
  view = drawPage(feed, choices, actions);
}

/** One drawing serves all pictures that have arrived together. */
function drawSoon() {
  if (isPlanned || document.hidden) return;
  isPlanned = true;
  setTimeout(() => {
    isPlanned = false;
    drawNow();
  });
}

/** A hidden tab leaves its connection to the other tabs, and the server ends its watches. */
function connect() {
  if (document.hidden || (feed.namespace && !isNamespace(feed.namespace))) feed.stop();
  else void feed.start();
}

/** @param {Partial<Choices>} change */
function choose(change) {
  choices = { ...choices, ...change };
  if (choices.namespace !== feed.namespace) {
    feed.stop();
    feed = new Feed(choices.namespace, drawSoon);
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
    drawSoon();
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
fillFields();
connect();
