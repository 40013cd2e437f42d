// Connects this client to the conformance suite, whose README describes the protocol.
import { createInterface } from "node:readline";
import { setInterval } from "node:timers";
import { setTimeout } from "node:timers/promises";
import { Holdfast } from "@holdfast-dev/client";
import { InMemoryLocks } from "@holdfast-dev/client/testing";

const OUTCOMES = {
  HeldError: "held",
  LeaseLostError: "lost",
  UnavailableError: "unavailable",
  NestedError: "nested",
  HoldfastError: "refused",
  AbortError: "cancelled",
  RangeError: "thrown",
};

const terminated = new AbortController();

const log = (...words) => console.log([Date.now(), ...words].map(encodeURIComponent).join(" "));

async function run(call) {
  const { id, kind, lock, keys, waitMs, signal } = call;
  const client = new Holdfast();
  if (kind === "key") return client.withKey(lock, keys[0], { waitMs, signal }, (lease) => work(call, [lease]));
  if (kind === "try") return client.withKey(lock, keys[0], { ifAvailable: true, waitMs, signal }, (lease) => work(call, [lease]));
  if (kind === "keep") return client.withKey(lock, keys[0], { keepForMs: waitMs, signal }, (lease) => work(call, [lease]));
  if (kind === "once") return client.once(lock, keys[0], { keepForMs: waitMs, signal }, (lease) => work(call, [lease]));
  if (kind === "keys") {
    const distinct = (leases) => leases.filter((_, i) => keys.indexOf(keys[i]) === i);
    return client.withKeys(lock, keys, { waitMs, signal }, (leases) => work(call, distinct(leases)));
  }
  const options = call.behavior.startsWith("fenced-") ? { signal, exitOnOverrun: false } : { signal };
  if (kind === "leader") return client.lead(lock, options, (lease) => work(call, [lease]));
  await client.joinShards(lock, { signal });
  return client.runShards(lock, options, (shard) => {
    for (const key of keys.filter(shard.owns)) log(id, "owns", key, shard.number);
    return work(call, [shard]);
  });
}

async function work(call, leases) {
  if (call.behavior === "keyed") {
    const [{ fence, fencingToken, signal }] = leases;
    return new Holdfast().withKey("lasting", fence + fencingToken, { waitMs: call.waitMs, signal }, () => work({ ...call, behavior: "hold" }, leases));
  }
  for (const lease of leases) log(call.id, "start", lease.fence, lease.fencingToken);
  try {
    if (call.behavior === "return") return;
    if (call.behavior === "stray") setInterval(leases[0].validForMs, 100);
    if (["throw", "stray"].includes(call.behavior)) throw new RangeError("the work has failed");
    if (call.behavior === "nest") return await run({ ...call, behavior: "return" });
    if (call.behavior.startsWith("finish-")) {
      await setTimeout(Number(call.behavior.replace("finish-", "")), null, { signal: leases[0].signal });
      return await run({ ...call, kind: "key", behavior: "return", keys: ["inner"] });
    }
    if (call.behavior.startsWith("step-")) {
      await setTimeout(1e6, null, { signal: terminated.signal }).catch(() => {});
      return await setTimeout(Number(call.behavior.replace("step-", "")));
    }
    if (call.behavior === "busy") return await setTimeout(300);
    const holding = setTimeout(1e6, null, { signal: leases[0].signal });
    if (call.behavior === "fail") await holding.catch(() => Promise.reject(new RangeError("the cleanup has gone wrong")));
    await (call.behavior === "hold" ? holding : holding.catch(() => setTimeout(Number(call.behavior.replace(/.*-/, "")))));
  } finally {
    for (const lease of leases) log(call.id, "stop", lease.fence, lease.fencingToken);
  }
}

if (process.argv[2] === "in-memory") {
  const locks = new InMemoryLocks();
  locks.declareShards(process.argv[3], Number(process.argv[4]));
  console.log(await locks.url(), await locks.url());
}

const controllers = new Map();
const workerControllers = [];
// The process then ends by itself, so the client must keep it alive for as long as it has something to do.
process.on("SIGTERM", () => {
  for (const controller of workerControllers) controller.abort();
  terminated.abort();
  process.stdin.unref();
});
process.on("exit", () => console.error("the exit hook runs"));
const lines = createInterface({ input: process.stdin });
lines.on("close", () => process.exit(0));
lines.on("line", (line) => {
  const [id, kind, lock, behavior, wait, ...keys] = line.split(" ").map(decodeURIComponent);
  if (kind === "cancel") {
    controllers.get(id).abort();
  } else {
    controllers.set(id, new AbortController());
    if (["leader", "shards"].includes(kind)) workerControllers.push(controllers.get(id));
    run({ id, kind, lock, behavior, keys, waitMs: Number(wait), signal: controllers.get(id).signal }).then(
      (hasRun) => log(id, "result", hasRun === false ? "done" : "ok"),
      (error) => {
        if (error.name === "HoldfastError") log(id, "refusal", error.message);
        if (error.name === "LeaseLostError") log(id, "loss", error.message);
        log(id, "result", OUTCOMES[error.name] ?? error.stack);
      },
    );
  }
});
