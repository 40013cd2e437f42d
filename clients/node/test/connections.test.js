import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { parse } from "../dist/connections.js";
import { Sidecar } from "../dist/sidecar.js";

const body = '{"detail":"ä\\r\\n"}';
const size = Buffer.byteLength(body);
const withLength = `HTTP/1.1 409 Conflict\r\nContent-Length: ${size}\r\n\r\n${body}`;

for (const [name, text, expected] of [
  ["a length", withLength, { status: 409, body, keepsAlive: true }],
  ["no content", "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n", { status: 204, body: "", keepsAlive: false }],
  [
    "chunks",
    `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n${(size - 1).toString(16)}\r\n${body.slice(1)}\r\n0\r\n\r\n`,
    { status: 200, body, keepsAlive: true },
  ],
]) {
  test(`a response with ${name} is complete only with its last byte`, () => {
    const bytes = Buffer.from(text);

    for (let length = 0; length < bytes.length; length++) {
      assert.equal(parse(bytes.subarray(0, length), false), undefined);
      assert.equal(parse(bytes.subarray(0, length), true), undefined);
    }
    assert.deepEqual(parse(bytes, false), expected);
  });
}

test("a body without a length ends with its connection", () => {
  const bytes = Buffer.from(`HTTP/1.0 200 OK\r\n\r\n${body}`);

  assert.equal(parse(bytes, false), undefined);
  assert.deepEqual(parse(bytes, true), { status: 200, body, keepsAlive: false });
  assert.throws(() => parse(Buffer.from("-ERR unknown command\r\n\r\n"), false), /no HTTP/);
});

test("a connection is used again, but not after an abort or a close", async (t) => {
  const sockets = [];
  const server = createServer((socket) => {
    sockets.push(socket.on("error", () => {}));
    socket.on("data", (request) => request.includes("/silent") || socket.write(withLength));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close() && sockets.forEach((socket) => socket.destroy()));
  const sidecar = new Sidecar(`http://127.0.0.1:${server.address().port}`);
  const status = async (path, signal) => (await sidecar.send(["GET", path], undefined, signal)).status;
  const earlier = new AbortController();

  assert.equal(await status("/", earlier.signal), 409);
  const next = status("/");
  earlier.abort();
  assert.equal(await next, 409);
  assert.equal(sockets.length, 1);

  assert.equal(await status("/silent", AbortSignal.timeout(20)), 0);
  assert.equal(await status("/"), 409);
  await once(sockets[1].end(), "close");
  assert.equal(await status("/"), 409);
  assert.equal(sockets.length, 3);
});
