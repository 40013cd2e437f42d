// The contestants of the row "clients" that call the sidecar.
import { Agent, request } from "node:http";
import { Holdfast } from "@holdfast-dev/client";

const client = new Holdfast();
const agent = new Agent({ keepAlive: true });
const { hostname, port } = new URL(process.env.HOLDFAST_URL ?? "");

/** @type {(method: string, path: string, body?: string) => Promise<string>} */
const send = (method, path, body) =>
  new Promise((resolve) => {
    request({ hostname, port, agent, method, path }, (response) => {
      if (Number(response.statusCode) >= 300) throw new Error(`${path}: ${response.statusCode}`);
      let text = "";
      response.on("data", (part) => (text += part)).on("end", () => resolve(text));
    }).end(body);
  });

/** @type {Record<string, (keys: string[]) => Promise<void>>} */
export const pairs = {
  CLIENT: ([key]) => client.withKey("benchmark", key, () => {}),
  BARE_HTTP: async ([key]) => {
    const { leaseId } = JSON.parse(await send("POST", `/v1/locks/benchmark/keys/${key}/acquire`, "{}"));
    await send("DELETE", `/v1/leases/${leaseId}`);
  },
};
