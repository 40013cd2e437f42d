import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { test } from "node:test";
import { fenceName, keyName } from "../dist/formats.js";
import { Holdfast, HoldfastError, LeaseLostError, shardOf } from "../dist/index.js";
import { errorOf, Sidecar } from "../dist/sidecar.js";
import { Term } from "../dist/term.js";

test("the formats match the vectors", () => {
  const vectors = JSON.parse(readFileSync(new URL("../../conformance/vectors.json", import.meta.url)));
  for (const { key, name, fence, shards } of vectors.keys) {
    assert.equal(keyName(key), name);
    assert.equal(fenceName("orders", name, 0), fence);
    for (const [of, shard] of Object.entries(shards)) assert.equal(shardOf(key, Number(of)), shard);
  }
  for (const { id, of, shard } of vectors.ids) assert.equal(shardOf(id, of), shard);
  for (const { lock, key, slot, fence } of vectors.fences) assert.equal(fenceName(lock, key, slot), fence);
});

test("wrong keys and URLs are refused", () => {
  for (const key of ["", "\ud83d", 7.5, 2 ** 53, undefined]) assert.throws(() => keyName(key), HoldfastError);
  assert.throws(() => new Holdfast("localhost:4040"), /write it as http/);
});

test("check reads the clock while the event loop is blocked", () => {
  const { check, signal } = new Term(null, "orders", { fencingToken: 1, validForMs: 20 }, performance.now()).newLease("orders", "a");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);

  assert.equal(signal.aborted, false);
  assert.throws(check, (error) => error instanceof LeaseLostError && error.message.includes("this process was blocked"));
  assert.equal(signal.aborted, true);
});

test("only a missing sidecar is blamed on the label", async () => {
  const silent = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(silent, "listening");
  const sidecar = new Sidecar(`http://127.0.0.1:${silent.address().port}`);

  const late = await sidecar.send(["GET", "/"], 50);
  silent.close();

  assert.match(late.detail, /it may lack CPU/);
  assert.match((await sidecar.send(["GET", "/"])).detail, /the label holdfast.dev\/inject/);
});

test("a missing route is blamed on the sidecar's version", () => {
  assert.match(errorOf({ status: 404, code: "NoSuchPath", detail: "any words" }).message, /too old/);
});
