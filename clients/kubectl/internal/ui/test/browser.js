// Drives a headless Chromium through the DevTools protocol. It needs no package, so the tests of local/ can use it too.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";

/**
 * @typedef {ReturnType<typeof JSON.parse>} Json
 * @typedef {{width?: number, height?: number, dark?: boolean}} Screen
 */

const WAIT_TIMEOUT_MILLIS = 30_000;
const FLAGS = [
  "--headless",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--no-proxy-server",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--hide-scrollbars",
  "--lang=en-US",
  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  "--remote-debugging-pipe",
];

/** Polls until `read` returns the wanted value. @param {() => unknown} read @param {unknown} wanted a value, or a pattern for a text */
export async function eventually(read, wanted) {
  const deadline = Date.now() + WAIT_TIMEOUT_MILLIS;
  for (;;) {
    const got = await read();
    if (wanted instanceof RegExp ? wanted.test(String(got)) : isDeepStrictEqual(got, wanted)) return;
    if (Date.now() > deadline)
      throw new Error(`wanted ${wanted instanceof RegExp ? wanted : JSON.stringify(wanted)}, got ${JSON.stringify(got)}`);
    await sleep(25);
  }
}

export class Browser {
  /** Uncaught exceptions, and violations of the page's policy. @type {string[]} */
  errors = [];
  /** @type {Map<number, {resolve: (result: Json) => void, reject: (error: Error) => void}>} */
  #calls = new Map();
  #lastId = 0;
  #profile;
  #process;

  static async start() {
    return new Browser(await mkdtemp(join(tmpdir(), "holdfast-chromium-")));
  }

  /** @param {string} profile */
  constructor(profile) {
    this.#profile = profile;
    // Otherwise Chromium refuses to run as root.
    const asRoot = process.getuid?.() === 0 ? ["--no-sandbox"] : [];
    this.#process = spawn("chromium", [...FLAGS, ...asRoot, `--user-data-dir=${profile}`, "about:blank"], {
      stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"],
    });
    this.#process.on("exit", (code) => {
      for (const call of this.#calls.values()) call.reject(new Error(`Chromium has ended with code ${code}`));
    });
    let rest = "";
    /** @type {import("node:stream").Readable} */ (this.#process.stdio[4]).setEncoding("utf8").on("data", (text) => {
      const messages = (rest + text).split("\0");
      rest = messages.pop() ?? "";
      for (const message of messages) this.#received(JSON.parse(message));
    });
  }

  /** @param {Json} message */
  #received({ id, result, error, method, params }) {
    if (error) this.#calls.get(id)?.reject(new Error(error.message));
    else this.#calls.get(id)?.resolve(result);
    this.#calls.delete(id);
    if (method === "Runtime.exceptionThrown") this.errors.push(params.exceptionDetails.exception?.description);
    if (method === "Log.entryAdded" && params.entry.source === "security") this.errors.push(params.entry.text);
  }

  /** @param {string} method @param {object} params @param {string} [sessionId] @returns {Promise<Json>} */
  call(method, params = {}, sessionId = undefined) {
    const id = ++this.#lastId;
    /** @type {import("node:stream").Writable} */ (this.#process.stdio[3]).write(
      `${JSON.stringify({ id, method, params, sessionId })}\0`,
    );
    return new Promise((resolve, reject) => this.#calls.set(id, { resolve, reject }));
  }

  /** Opens a tab in front of the others. */
  async newTab() {
    const { targetId } = await this.call("Target.createTarget", { url: "about:blank" });
    const { sessionId } = await this.call("Target.attachToTarget", { targetId, flatten: true });
    const tab = new Tab((method, params) => this.call(method, params, sessionId));
    await Promise.all([tab.call("Runtime.enable"), tab.call("Log.enable")]);
    return tab;
  }

  async close() {
    const ended = once(this.#process, "exit");
    this.call("Browser.close").catch(() => {});
    await ended;
    await rm(this.#profile, { recursive: true, force: true, maxRetries: 10 });
  }
}

export class Tab {
  /** @param {(method: string, params?: object) => Promise<Json>} call */
  constructor(call) {
    this.call = call;
  }

  /** @param {string} url @param {Screen} [screen] */
  async open(url, { width = 1280, height = 800, dark = false } = {}) {
    await this.call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
    await this.call("Emulation.setEmulatedMedia", {
      features: [{ name: "prefers-color-scheme", value: dark ? "dark" : "light" }],
    });
    await this.call("Page.navigate", { url });
  }

  /** @param {string} expression @returns {Promise<Json>} */
  async evaluate(expression) {
    const { result, exceptionDetails } = await this.call("Runtime.evaluate", {
      expression,
      returnByValue: true,
      awaitPromise: true,
    });
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description);
    return result.value;
  }

  /** Evaluates an expression about `it`, for each element that matches. @param {string} selector @param {string} expression */
  each(selector, expression = "it.textContent") {
    return this.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})].map((it) => ${expression})`);
  }

  /** Waits for the texts of the elements that match. @param {string} selector @param {string[] | RegExp} wanted */
  shows(selector, wanted) {
    return eventually(() => this.each(selector), wanted);
  }

  /** @param {string} selector */
  async click(selector) {
    const [{ x, y, width, height }] = await this.each(selector, "it.getBoundingClientRect().toJSON()");
    for (const type of ["mousePressed", "mouseReleased"]) {
      await this.call("Input.dispatchMouseEvent", { type, x: x + width / 2, y: y + height / 2, button: "left", clickCount: 1 });
    }
  }

  /** @param {...string} keys */
  async press(...keys) {
    for (const key of keys) {
      const text = key === "Enter" ? "\r" : key.length === 1 ? key : undefined;
      const windowsVirtualKeyCode = { Enter: 13, Escape: 27, Tab: 9 }[key];
      await this.call("Input.dispatchKeyEvent", { type: "keyDown", key, text, windowsVirtualKeyCode });
      await this.call("Input.dispatchKeyEvent", { type: "keyUp", key, windowsVirtualKeyCode });
    }
  }
}
