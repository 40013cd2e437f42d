// The sidecar tells a process that is recycled from one that has crashed by a line break on its dedicated connection.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { test } from "node:test";

const program = `
  import { Holdfast } from "@holdfast-dev/client";
  process.on("SIGTERM", () => eval(process.argv[1]));
  await new Holdfast().lead("reports", () => {});`;

for (const [end, lastWords] of [
  ["process.exit()", "\r\n"],
  ["process.exit(1)", ""],
  ["throw new Error()", ""],
]) {
  test(`${end} ends the connection with ${JSON.stringify(lastWords)}`, async (t) => {
    const sidecar = createServer().listen(0, "127.0.0.1");
    await once(sidecar, "listening");
    t.after(() => sidecar.close());
    const env = { ...process.env, HOLDFAST_URL: `http://127.0.0.1:${sidecar.address().port}` };
    const child = spawn(process.execPath, ["--input-type=module", "-e", program, end], { env, stdio: "ignore" });

    const received = await new Promise((resolve) => {
      sidecar.on("connection", async (socket) => {
        const [request] = await once(socket.setEncoding("utf8"), "data");
        if (!request.includes("/events")) return;
        let rest = "";
        socket.on("data", (data) => (rest += data)).on("close", () => resolve(rest));
        child.kill();
      });
    });

    assert.equal(received, lastWords);
  });
}
