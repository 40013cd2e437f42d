import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { execFile } from "node:child_process";
import { EventEmitter } from "node:events";
import { after, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { promisify } from "node:util";
import { HeldError, NestedError } from "@holdfast-dev/client";
import { InMemoryLocks } from "@holdfast-dev/client/testing";
import { KeyCall } from "../dist/keys.js";

const locks = new InMemoryLocks();
const client = await locks.pod();
after(() => locks.close());

/** Hides who awaits the call, as a library with callbacks does. */
const throughCallback = (call) => new Promise((resolve, reject) => void call().then((value) => resolve(value), (error) => reject(error)));

/** Returns a function that calls for a key of a sidecar whose locks have a slot for everybody. */
function callsWithFreeSlots(url) {
  const send = async () => ({ status: 200, leaseId: "1", slot: 1, validForMs: 600_000, sentAt: performance.now() });
  return (key, work) => new KeyCall({ url, send }, "partners", key).run({ waitMs: 5000 }, work);
}

test("a call that the key's work awaits is refused", async () => {
  const waitMs = Infinity;
  const nestedCalls = [
    () => client.withKey("orders", "a", { waitMs }, assert.fail),
    () => client.withKeys("orders", ["b", "a"], { waitMs }, assert.fail),
    () => client.once("orders", "a", { keepForMs: 1000 }, assert.fail),
    () => Promise.all([client.withKey("orders", "a", { waitMs }, assert.fail)]).finally(() => {}),
    () => client.withKey("orders", "b", () => client.withKey("orders", "a", { waitMs }, assert.fail)),
  ];
  for (const nested of nestedCalls) {
    await assert.rejects(client.withKey("orders", "a", nested), NestedError);
    await assert.rejects(client.withKey("orders", "a", async () => (await setImmediate(), nested())), NestedError);
  }
});

test("a call with the signal of the key's lease is refused", async () => {
  const work = ({ signal }) => throughCallback(() => client.withKey("orders", "a", { waitMs: Infinity, signal }, assert.fail));

  await assert.rejects(client.withKey("orders", "a", work), { name: "NestedError", message: /^key "a" of lock "orders": / });
});

test("a nested call is refused although the lock has a free slot", async () => {
  const withKey = callsWithFreeSlots("slots");

  await assert.rejects(withKey("a", () => withKey("a", assert.fail)), { name: "NestedError" });
});

test("a call without evidence of nesting fails as held, and mentions nesting", async () => {
  const work = () => throughCallback(() => client.withKey("orders", "a", { waitMs: 1 }, assert.fail));

  await assert.rejects(client.withKey("orders", "a", work), (error) => error instanceof HeldError && /may be nested/.test(error.message));
});

test("listeners, pooled callbacks and the work of other keys get the key after its work", async () => {
  const calls = [];
  const request = () => client.withKey("orders", "paid", { waitMs: 30_000 }, ({ fencingToken }) => fencingToken);
  const orders = new EventEmitter().on("paid", () => calls.push(request()));
  const working = Promise.withResolvers();
  const finish = Promise.withResolvers();
  const first = client.withKey("orders", "paid", ({ fencingToken }) => {
    orders.emit("paid");
    working.resolve(new AsyncResource("connection"));
    return finish.promise.then(() => fencingToken);
  });

  calls.push((await working.promise).runInAsyncScope(request));
  await new Promise((resolve) => calls.push(client.withKey("orders", "other", () => (resolve(), request()))));
  await setImmediate();
  finish.resolve();

  const [token, ...later] = await Promise.all([first, ...calls]);
  assert.deepEqual(later.map((each) => each > token), [true, true, true]);
});

test("work that awaits another key gets a reserved one, although more calls wait than the pod allows", async () => {
  const withKey = callsWithFreeSlots("reserve");
  const work = (key) => async () => {
    await setImmediate();
    return await withKey(`inner-${key}`, () => 1);
  };

  const results = await Promise.all(Array.from({ length: 1500 }, (_, key) => withKey(`outer-${key}`, work(key))));

  assert.deepEqual(results, Array(1500).fill(1));
});

test("the check leaves the application's stack traces as they were", async () => {
  const before = [Error.prepareStackTrace, Error.stackTraceLimit];

  const stack = await client.withKey("orders", "a", async () => {
    await client.withKey("orders", "a", assert.fail).catch(() => {});
    return new Error().stack;
  });

  assert.match(stack, /at async holdfastWork \(/);
  assert.deepEqual([Error.prepareStackTrace, Error.stackTraceLimit], before);
});

test("a poller that schedules its next run inside its work keeps no earlier lease, and its process exits when idle", async () => {
  const program = `
    import { InMemoryLocks } from "@holdfast-dev/client/testing";
    const client = await new InMemoryLocks().pod();
    const signals = [];
    function poll() {
      if (signals.length === 20) return gc(), console.log(signals.slice(0, 10).filter((signal) => signal.deref()).length);
      client.withKey("mailboxes", signals.length, ({ signal }) => void (signals.push(new WeakRef(signal)), setTimeout(poll, 1)));
    }
    poll();`;

  const { stdout } = await promisify(execFile)(process.execPath, ["--expose-gc", "--input-type=module", "-e", program]);

  assert.equal(stdout, "0\n");
});
