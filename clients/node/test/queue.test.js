// Runs the queue cases that all clients share. clients/conformance/README.md describes their syntax.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import timers from "node:timers";

const STEP = /^(?:\[(.*)\])? *([a-z].*?) *(?:-> (.*))?$/;
const RESPONSES = {
  grant: { status: 200, validForMs: 3_600_000 },
  refuse: { status: 409, holder: { pod: "other" } },
  fail: { status: 503 },
  "confirm-cancel": { status: 204 },
};
const currentCall = new AsyncLocalStorage();

/** Resolves when all promise callbacks have run, also those behind the turn that the check for nesting takes. */
const settle = () => new Promise((resolve) => setImmediate(() => setImmediate(resolve)));

const clock = {
  time: 0,
  timers: new Set(),
  setTimeout(callback, ms) {
    const timer = { callback, at: clock.time + ms };
    clock.timers.add(timer);
    return timer;
  },
  clearTimeout: (timer) => clock.timers.delete(timer),
  async advance(ms) {
    const end = clock.time + ms;
    for (;;) {
      const next = [...clock.timers].reduce((first, timer) => (timer.at < first.at ? timer : first), { at: Infinity });
      clock.time = Math.min(next.at, end);
      if (next.at > end) return;
      clock.timers.delete(next);
      next.callback();
      await settle();
    }
  },
};

// The client keeps the clock and the timers that it finds when it is loaded.
const realTimers = { setTimeout: timers.setTimeout, clearTimeout: timers.clearTimeout };
Object.assign(timers, { setTimeout: clock.setTimeout, clearTimeout: clock.clearTimeout });
performance.now = () => clock.time;
const { HeldError, UnavailableError } = await import("../dist/errors.js");
const { KeyCall } = await import("../dist/keys.js");
Object.assign(timers, realTimers);
delete performance.now;

/** Performs the actions of one case, and is the fake sidecar of its calls. */
class Scenario {
  events = [];
  calls = new Map();

  /** @param url is unique, so that each case has its own queues */
  constructor(url) {
    this.url = url;
  }

  async perform(action, target, args) {
    const call = this.calls.get(target);
    if (action === "advance") await clock.advance(Number(target));
    else if (action === "release") call.release();
    else if (action === "cancel") call.controller.abort(new UnavailableError("the error of another call"));
    else if (action in RESPONSES) call.respond({ ...RESPONSES[action], leaseId: action === "grant" ? target : undefined });
    else if (args.length === 4) void this.start(action, target, args, this.calls.get(args[3]).leaseSignal);
    else void this.start(action, target, args);
    await settle();
  }

  async start(action, name, [keyList, waitMs], outerSignal) {
    const call = { name, controller: new AbortController() };
    this.calls.set(name, call);
    const keys = expandRanges(keyList.replaceAll("$", name));
    const signal = outerSignal ?? call.controller.signal;
    const options = action === "try" ? { signal, ifAvailable: true } : { signal, waitMs: Number(waitMs) };
    const work = (term) => {
      this.events.push(`${name} acquired`);
      call.leaseSignal = term.signal;
      return new Promise((resolve) => (call.release = resolve));
    };
    try {
      await currentCall.run(call, () => new KeyCall(this, "lock", action === "acquire-all" ? keys : keys[0]).run(options, work));
    } catch (error) {
      if (error === signal.reason) this.events.push(`${name} cancelled`);
      else if (error instanceof HeldError) this.events.push(`${name} refused`);
      else if (error instanceof UnavailableError) this.events.push(`${name} unavailable`);
      else this.events.push(`${name} ${error}`);
    }
  }

  /** Answers a release at once, and other requests when a step says so. */
  async send([method, path, body, headers = {}], timeoutMs = 10_000, signal, whileAlive) {
    const call = currentCall.getStore();
    const sentAt = clock.time;
    if (method === "DELETE") {
      this.events.push(`${path.split("/").pop()} send release`);
      return { status: 204, sentAt };
    }
    if (whileAlive && headers["Holdfast-Pid"] !== String(process.pid)) this.events.push(`${call.name} omits Holdfast-Pid`);
    const kind = { vanished: "watch", overdue: "try" }[body.waitFor] ?? `wait=${parseInt(body.wait)}`;
    this.events.push(`${call.name} send ${headers["Holdfast-Cancel"] === "true" ? "cancel" : kind}`);
    const response = await new Promise((resolve) => {
      call.respond = resolve;
      signal?.addEventListener("abort", () => resolve({ status: 0 }));
      if (!whileAlive) clock.setTimeout(() => resolve({ status: 0 }), timeoutMs);
    });
    return { ...response, sentAt };
  }
}

function expandRanges(list) {
  return list.split(",").flatMap((item) => {
    const [, prefix, from, to] = /^(.*?)(\d+)\.\.(\d+)$/.exec(item) ?? [];
    return from ? Array.from({ length: to - from + 1 }, (_, i) => prefix + (Number(from) + i)) : [item];
  });
}

const table = readFileSync(new URL("../../conformance/queue-cases.txt", import.meta.url), "utf8");
for (const [title, ...steps] of table.split("\n== ").slice(1).map((each) => each.split("\n"))) {
  test(title, async () => {
    clock.timers.clear();
    const scenario = new Scenario(title);
    for (const line of steps) {
      const [, languages = "node", command, expected] = STEP.exec(line) ?? [];
      if (!command || !languages.includes("node")) continue;
      const [action, targets, ...args] = command.split(/ +/);
      for (const target of expandRanges(targets)) await scenario.perform(action, target, args);
      const wanted = (expected?.split("; ") ?? []).flatMap((event) => {
        const [calls, ...what] = event.split(" ");
        return expandRanges(calls).map((call) => [call, ...what].join(" "));
      });
      const events = scenario.events.splice(0).sort();
      assert.deepEqual(events, wanted.sort(), `${line}\ngot ${JSON.stringify(events)}`);
    }
  });
}
