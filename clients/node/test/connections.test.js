import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";
import { Sidecar } from "../dist/sidecar.js";

const body = '{"detail":"ä\\r\\n"}';
const size = Buffer.byteLength(body);
const withLength = `HTTP/1.1 409 Conflict\r\nContent-Length: ${size}\r\n\r\n${body}`;

test("requests pass node:http, and use a connection again, but not after an abort or a close", async (t) => {
  const sockets = [];
  const traced = [];
  subscribe("http.client.request.start", ({ request }) => traced.push(request.path));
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
  assert.deepEqual(traced, ["/", "/"]);

  assert.equal(await status("/silent", AbortSignal.timeout(20)), 0);
  assert.equal(await status("/"), 409);
  await once(sockets[1].end(), "close");
  assert.equal(await status("/"), 409);
  assert.equal(sockets.length, 3);
});
