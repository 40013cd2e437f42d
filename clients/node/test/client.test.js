import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { test } from "node:test";
import { fenceName, keyName } from "../dist/formats.js";
import { Holdfast, HoldfastError, LeaseLostError, shardOf } from "../dist/index.js";
import { KeyCall } from "../dist/keys.js";
import { quote } from "../dist/quote.js";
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

test("a lost lease says what has ended it", () => {
  const grant = { fencingToken: 1, validForMs: 60_000 };
  const sidecar = { send: async () => ({ status: 204 }) };
  const lossOf = (term) => {
    const { message } = term.checkLoss();
    void term.release();
    return message;
  };
  const lossAfter = (...responses) => {
    const term = new Term(sidecar, "orders", grant, performance.now());
    for (const response of responses) term.update(response, performance.now());
    return lossOf(term);
  };

  assert.match(lossOf(new Term(sidecar, "orders", { ...grant, ending: "max-hold" }, performance.now() - 60_000)), /maxHold/);
  assert.match(lossAfter({ reason: "revoked", detail: "gone" }), /a revocation/);
  assert.match(lossAfter({ ...grant, ending: "revoked" }, { detail: "gone" }), /a revocation/);
  assert.match(lossAfter({ ...grant, ending: "max-hold" }, grant, { reason: "newer", detail: "gone" }), /: gone$/);
});

test("the later requests of a call say how long it has waited", async () => {
  const requests = [];
  const send = async ([, path, , headers]) => {
    requests.push({ path, waited: headers["Holdfast-Waited-Ms"] });
    return { status: [503, 409, 400][requests.length - 1], holder: null, sentAt: performance.now() };
  };
  const startedAt = performance.now();

  await assert.rejects(new KeyCall({ url: "waited", send }, "orders", "a+b").run({ waitMs: 60_000 }, assert.fail), HoldfastError);

  assert.deepEqual(requests[0], { path: "/v1/locks/orders/keys/a%2Bb/acquire", waited: undefined });
  for (const { waited } of requests.slice(1)) assert.ok(/^\d+$/.test(waited) && waited > 0 && waited <= performance.now() - startedAt, waited);
  assert.equal(requests.length, 3);
});

test("quoted text has only visible characters and spaces, and parses to the original", () => {
  let seed = 1;
  const random = (limit) => (seed = (seed * 48_271) % 0x7fffffff) % limit;
  for (let i = 0; i < 5000; i++) {
    const text = String.fromCodePoint(...Array.from({ length: 8 }, () => random([0x100, 0x3000, 0x110000][random(3)])));
    assert.match(quote(text), /^[ \p{L}\p{M}\p{N}\p{P}\p{S}]+$/u);
    assert.equal(JSON.parse(quote(text)), text);
  }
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
