// Runs "kubectl holdfast ui" against a fake API server. The script check builds the plugin.

/** @import { ChildProcess } from "node:child_process" */
/** @import { FakeApi } from "./fake-api.js" */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const PROGRAM = fileURLToPath(new URL("../../../target/kubectl-holdfast", import.meta.url));

export class Plugin {
  /** The address of the page. */
  url = "";
  /** @type {ChildProcess | undefined} */
  #process;

  /** Its kubeconfig knows only the fake API server, as the context "fake". @param {FakeApi} api */
  async start(api, port = "0") {
    const folder = await mkdtemp(join(tmpdir(), "holdfast-kubeconfig-"));
    try {
      const config = {
        "current-context": "fake",
        contexts: [{ name: "fake", context: { cluster: "fake" } }],
        clusters: [{ name: "fake", cluster: { server: api.url } }],
      };
      await writeFile(join(folder, "config"), JSON.stringify(config));
      const started = spawn(PROGRAM, ["ui", "-A", "--no-browser", "--port", port], {
        env: { KUBECONFIG: join(folder, "config"), HOME: folder },
        stdio: ["ignore", "pipe", "inherit"],
      });
      this.#process = started;
      await once(started, "spawn");
      for await (const line of createInterface(started.stdout)) {
        this.url = line;
        // The plugin has listed the locks, to check its context.
        api.requests.length = 0;
        return this;
      }
      throw new Error("the plugin has ended without an address");
    } finally {
      await rm(folder, { recursive: true });
    }
  }

  async stop() {
    if (this.#process?.kill()) await once(this.#process, "exit");
  }
}
