// What is special to Node, on the package as applications load it.
import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { createRequire } from "node:module";
import { after, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { HeldError, HoldfastError, LeaseLostError, UnavailableError } from "@holdfast-dev/client";
import { InMemoryLocks } from "@holdfast-dev/client/testing";

const locks = new InMemoryLocks();
const client = await locks.pod();
const untilAborted = ({ signal }) => signal.aborted || once(signal, "abort");
after(() => locks.close());

test("import and require give the same classes", () => {
  assert.equal(createRequire(import.meta.url)("@holdfast-dev/client").HeldError, HeldError);
});

test("each call takes integers, and several keys may be any collection", async () => {
  const fences = [];
  await client.withKey("orders", 7, { waitMs: "1000" }, ({ fence }) => fences.push(fence));
  await client.withKeys("orders", new Set([7n, "7"]), (leases) => fences.push(...leases.map(({ fence }) => fence)));
  await client.once("orders", 7n, { keepForMs: 1000 }, ({ fence }) => fences.push(fence));

  assert.deepEqual(fences, Array(4).fill("orders/7"));
});

test("wrong calls say what to do, and hold nothing", async () => {
  const calls = [
    () => client.withKey("orders", "a", () => {}, { waitMs: 5 }),
    () => client.withKey("orders", "a", { waitMs: "5s" }, assert.fail),
    () => client.withKey("orders", "a", { signal: new AbortController() }, assert.fail),
    () => client.withKey("orders", "a", { ifAvailable: "false" }, assert.fail),
    () => client.withKey("orders", "a", async function* () {}),
    () => client.withKeys("orders", "ab", assert.fail),
    () => client.withKeys("orders", [], assert.fail),
    () => client.withKeys("orders", Array(17).keys(), assert.fail),
    () => client.withKey("o".repeat(254), "a", assert.fail),
    () => client.lead("re\nports", assert.fail),
    () => client.once("orders", "a", assert.fail),
    () => client.lead("reports", Promise.resolve()),
  ];
  for (const call of calls) await assert.rejects(call, (error) => error instanceof HoldfastError && /; (use|pass) /.test(error.message));

  assert.equal(await client.withKey("orders", "a", () => "free"), "free");
});

test("errors name the lock and the key, and show invisible characters", async () => {
  const key = "a\nb\u001b\u200b\u202e\u00a0 ä";
  const names = String.raw`key "a\nb\u001b\u200b\u202e\u00a0 ä" of lock "orders"`;

  const revoked = client.withKey("orders", key, (lease) => (locks.revoke("orders", key), untilAborted(lease)));
  await assert.rejects(revoked, new LeaseLostError(`${names}: the lease was lost: a revocation has ended it`));

  locks.hold("orders", key);
  await assert.rejects(client.withKey("orders", key, assert.fail), new HeldError(`${names}: another caller holds the key`));
  await assert.rejects(client.withKeys("orders", [key, 7], assert.fail), { message: /^keys "a.*ä", "7" of lock "orders": / });
});

test("a signal that is first read late has its reason already", async () => {
  const controller = new AbortController();
  const work = (lease) => (controller.abort("stop"), { ...lease }.signal.reason);

  assert.equal(await client.withKey("orders", "a", { signal: controller.signal }, work), "stop");
  assert.match((await client.withKey("orders", "a", (lease) => lease)).signal.reason.message, /was released/);
});

test("a closed fake serves nothing, not even on an open connection", async () => {
  const closed = new InMemoryLocks();
  const pod = await closed.pod();
  await pod.withKey("orders", "a", () => {});

  closed.close();

  await assert.rejects(pod.withKey("orders", "a", assert.fail), UnavailableError);
});

test("an unknown option is refused, and the call holds nothing", async () => {
  const { signal } = new AbortController();
  const ofWithKey = "write { waitMs, ifAvailable, keepForMs, signal }";
  const calls = [
    [() => client.withKey("orders", "a", { wait: 20_000 }, assert.fail), `withKey has no option "wait"; ${ofWithKey}`],
    [() => client.withKey("orders", "a", 5000, assert.fail), `withKey takes its options in a plain object; ${ofWithKey}`],
    [() => client.withKey("orders", "a", signal, assert.fail), `withKey takes its options in a plain object; ${ofWithKey}`],
    [() => client.withKeys("orders", ["a"], { keepForMs: 5000 }, assert.fail), `withKeys has no option "keepForMs"; write { waitMs, signal }`],
    [() => client.once("orders", "a", { keepFor: 5000 }, assert.fail), `once has no option "keepFor"; write { keepForMs, signal }`],
    [() => client.lead("reports", { singal: signal }, assert.fail), `lead has no option "singal"; write { signal, exitOnOverrun }`],
    [() => client.joinShards("outbox", { waitMs: 1 }), `joinShards has no option "waitMs"; write { signal }`],
    [() => client.runShards("outbox", { waitMs: 1 }, assert.fail), `runShards has no option "waitMs"; write { signal, exitOnOverrun }`],
  ];
  for (const [call, message] of calls) await assert.rejects(call(), new TypeError(message));

  for (const options of [undefined, null, {}]) assert.equal(await client.withKey("orders", "a", options, () => "free"), "free");
});

test("many calls share a signal without a warning of a leak", async (t) => {
  const warning = t.mock.method(process, "emitWarning");
  const controller = new AbortController();
  let running = 0;
  const work = (lease) => {
    if (++running === 20) {
      assert.equal(getEventListeners(controller.signal, "abort").length, 1);
      controller.abort();
    }
    return Promise.all(Array.from({ length: 20 }, () => untilAborted(lease)));
  };

  await Promise.all(Array.from({ length: 20 }, (_, key) => client.withKey("shared", key, { signal: controller.signal }, work)));

  assert.equal(warning.mock.callCount(), 0);
});

test("a key is kept only after success", async () => {
  await assert.rejects(client.withKey("orders", "kept", { keepForMs: 60_000 }, assert.fail), assert.AssertionError);
  await client.withKey("orders", "kept", { keepForMs: 60_000 }, () => {});

  assert.equal(await client.once("orders", "kept", { keepForMs: 60_000 }, assert.fail), false);
});

test("each wait rejects with the reason of its signal, even if that is an error of this package", async () => {
  locks.declareShards("taken-shards", 2);
  locks.hold("orders", "taken");
  locks.hold("taken-leader");
  locks.hold("taken-shards");
  const calls = [
    (signal) => client.withKey("orders", "taken", { waitMs: 60_000, signal }, assert.fail),
    (signal) => client.once("orders", "taken", { keepForMs: 1000, signal }, assert.fail),
    (signal) => client.lead("taken-leader", { signal }, assert.fail),
    (signal) => client.runShards("taken-shards", { signal }, assert.fail),
  ];
  for (const call of calls) {
    const sibling = new AbortController();
    void setTimeout(100).then(() => sibling.abort(new HeldError("of another call")));
    for (const signal of [AbortSignal.timeout(20), sibling.signal]) await assert.rejects(call(signal), (error) => error === signal.reason);
  }
});

test("the work's own timeout is not taken for its cancellation", async (t) => {
  const logged = t.mock.method(console, "error", () => {});
  const timeOut = () => setTimeout(60_000, null, { signal: AbortSignal.timeout(1) });
  let terms = 0;

  const leading = client.lead("timeouts", async (lease) => {
    if (++terms === 1) await (locks.handOver("timeouts"), untilAborted(lease));
    await timeOut();
  });

  await assert.rejects(leading, (error) => error.cause.name === "TimeoutError");
  assert.deepEqual(logged.mock.calls.map((call) => call.arguments[1].cause.name), ["TimeoutError"]);
});

test("fake timers neither end a lease nor stall a request", async (t) => {
  t.mock.timers.enable();
  t.mock.method(performance, "now", () => 1e12);

  await client.withKey("orders", "a", ({ check }) => {
    t.mock.timers.tick(3_600_000);
    check();
  });
});

test("the work loses all keys with one, or in a hand-over", async () => {
  for (const strike of [() => locks.revoke("pairs", "b"), () => locks.handOver("pairs")]) {
    await assert.rejects(
      client.withKeys("pairs", ["a", "b"], ([first]) => (strike(), untilAborted(first))),
      LeaseLostError,
    );
  }
});

for (const call of ["lead", "runShards"]) {
  test(`a rival takes the lock from ${call} until it is revoked`, async (t) => {
    t.mock.method(console, "warn", () => {});
    if (call === "runShards") locks.declareShards(call, 2);
    const [controller, events] = [new AbortController(), []];
    const work = async (lease) => {
      if (lease.slot === 0 && events.push("start") === 1) {
        locks.hold(call);
        void setTimeout(300).then(() => (events.push("revoke"), locks.revoke(call)));
      } else if (lease.slot === 0) {
        controller.abort();
      }
      await untilAborted(lease);
      lease.check();
    };

    await assert.rejects(client[call](call, { signal: controller.signal }, work), { name: "AbortError" });

    assert.deepEqual(events, ["start", "revoke", "start"]);
  });
}

test("work that outlives a lease in memory only causes a warning", async (t) => {
  const warned = new Promise((resolve) => t.mock.method(console, "warn", resolve));
  const controller = new AbortController();
  const work = async () => {
    locks.revoke("overrun");
    await warned;
    controller.abort();
  };

  await assert.rejects(client.lead("overrun", { signal: controller.signal }, work), { name: "AbortError" });

  assert.match(await warned, /overrun: the work still runs/);
  await assert.rejects(client.lead("overrun", { exitOnOverrun: "false" }, assert.fail), /exitOnOverrun is no boolean/);
});
