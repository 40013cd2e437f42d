import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { test } from "node:test";
import { Sidecar } from "../dist/sidecar.js";

const body = '{"detail":"ä\\r\\n"}';
const size = Buffer.byteLength(body);
const withLength = `HTTP/1.1 409 Conflict\r\nContent-Length: ${size}\r\n\r\n${body}`;

test("requests can be traced, and use a connection again, but not after an abort or a close", async (t) => {
  const sockets = [];
  const traced = [];
  subscribe("undici:request:create", ({ request }) => traced.push(request.path));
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

test("the client does not load the module of undici that replaces the dispatcher of fetch", () => {
  const require = createRequire(import.meta.url);

  assert.ok(require.resolve("undici/lib/dispatcher/client.js") in require.cache);
  assert.ok(!(require.resolve("undici/lib/global.js") in require.cache));
});
