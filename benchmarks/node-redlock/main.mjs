// Runs a contestant in Node. SubprocessPairLoop describes its input and output.
import assert from "node:assert";
import { createInterface } from "node:readline";
import Redis from "ioredis";
import { RedlockSemaphore } from "redis-semaphore";
import Redlock from "redlock";

const LEASE_MS = 30_000;
const HOLDERS = 50;
const [variant, ...ports] = process.argv.slice(2);
const enableAutoPipelining = variant === "AUTO_PIPELINED" || variant === "LIBRARY_KEYS";
const clients = ports.map((port) => new Redis({ host: "127.0.0.1", port: Number(port), enableAutoPipelining }));
const redlock = new (Redlock.default ?? Redlock)(clients, { retryCount: 0 });
const pair = await openPair();

async function openPair() {
  switch (variant) {
    case "EACH":
    case "LIBRARY":
    case "AUTO_PIPELINED":
      return (key) => pairOfRedlock([key]);
    case "LIBRARY_KEYS":
      return (key) => pairOfRedlock([`${key}a`, `${key}b`, `${key}c`, `${key}d`]);
    case "LIBRARY_LAST_SLOT":
      return openSemaphore(HOLDERS - 1);
    case "LIBRARY_REFUSAL":
      return openSemaphore(HOLDERS);
    default:
      return (await import("./sidecar.mjs")).pairs[variant];
  }
}

async function pairOfRedlock(keys) {
  const lock = await redlock.acquire(keys, LEASE_MS);
  await lock.release();
}

async function openSemaphore(heldSlots) {
  const options = { lockTimeout: LEASE_MS, acquireAttemptsLimit: 1, retryInterval: 0 };
  const newCaller = () => new RedlockSemaphore(clients, variant, HOLDERS, options);
  for (let i = 0; i < heldSlots; i++) await newCaller().acquire();
  return async () => {
    const caller = newCaller();
    assert.equal(await caller.tryAcquire(), heldSlots < HOLDERS);
    await caller.release();
  };
}

async function latency(key, ms) {
  const nanos = [];
  const end = process.hrtime.bigint() + BigInt(ms) * 1_000_000n;
  for (let start = process.hrtime.bigint(); start < end; ) {
    await pair(key);
    const now = process.hrtime.bigint();
    nanos.push(Number(now - start));
    start = now;
  }
  return nanos;
}

async function throughput(key, callers, ms) {
  let pairs = 0;
  const start = process.hrtime.bigint();
  const end = start + BigInt(ms) * 1_000_000n;
  const caller = async (own) => {
    while (process.hrtime.bigint() < end) {
      await pair(own);
      pairs++;
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, i) => caller(`${key}-${i}`)));
  return [pairs, Number(process.hrtime.bigint() - start)];
}

for await (const line of createInterface({ input: process.stdin })) {
  const [what, key, ...numbers] = line.split(" ");
  const run = what === "latency" ? latency : throughput;
  console.log(JSON.stringify(await run(key, ...numbers.map(Number))));
}
process.exit(0);
