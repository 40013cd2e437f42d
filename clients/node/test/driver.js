// Connects this client to the conformance suite, whose README describes the protocol.
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { Holdfast } from "../dist/index.js";

const OUTCOMES = {
  HeldError: "held",
  LeaseLostError: "lost",
  UnavailableError: "unavailable",
  NestedError: "nested",
  HoldfastError: "refused",
  AbortError: "cancelled",
  RangeError: "thrown",
};

const log = (...words) => console.log([Date.now(), ...words].map(encodeURIComponent).join(" "));

async function run(call) {
  const { id, kind, lock, keys } = call;
  const client = new Holdfast();
  if (kind === "key") return client.withKey(lock, keys[0], call, (lease) => work(call, [lease]));
  if (kind === "keys") return client.withKeys(lock, keys, call, (leases) => work(call, leases));
  if (kind === "leader") return client.lead(lock, call, (lease) => work(call, [lease]));
  await client.joinShards(lock, call);
  return client.runShards(lock, call, (shard) => {
    for (const key of keys.filter(shard.owns)) log(id, "owns", key, shard.number);
    return work(call, [shard]);
  });
}

async function work(call, leases) {
  for (const lease of leases) log(call.id, "start", lease.fence, lease.fencingToken);
  try {
    if (call.behavior === "return") return;
    if (call.behavior === "throw") throw new RangeError("the work has failed");
    if (call.behavior === "nest") return await run({ ...call, behavior: "return" });
    const holding = setTimeout(1e6, null, { signal: leases[0].signal });
    await (call.behavior === "hold" ? holding : holding.catch(() => setTimeout(Number(call.behavior))));
  } finally {
    for (const lease of leases) log(call.id, "stop", lease.fence, lease.fencingToken);
  }
}

const controllers = new Map();
for await (const line of createInterface({ input: process.stdin })) {
  const [id, kind, lock, behavior, wait, ...keys] = line.split(" ").map(decodeURIComponent);
  if (kind === "cancel") {
    controllers.get(id).abort();
  } else {
    controllers.set(id, new AbortController());
    run({ id, kind, lock, behavior, keys, waitMs: Number(wait), signal: controllers.get(id).signal }).then(
      () => log(id, "result", "ok"),
      (error) => log(id, "result", OUTCOMES[error.name] ?? error.stack),
    );
  }
}
process.exit(0);
