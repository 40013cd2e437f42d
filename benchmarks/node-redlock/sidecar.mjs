// The contestants of the row "clients" that call the sidecar, by their names in the enum ClientVariant.
import assert from "node:assert";
import { HeldError, Holdfast } from "@holdfast-dev/client";
import { Pool } from "undici";

const client = new Holdfast();
const pool = new Pool(process.env.HOLDFAST_URL ?? "");
const noWork = () => {};

/** @type {(method: string, path: string, body?: string) => Promise<string>} */
const send = async (method, path, body) => {
  const response = await pool.request({ method, path, body });
  if (response.statusCode >= 300) throw new Error(`${path}: ${response.statusCode}`);
  return response.body.text();
};

/** @type {Record<string, (key: string) => Promise<unknown>>} */
export const pairs = {
  CLIENT: (key) => client.withKey("benchmark", key, noWork),
  CLIENT_KEYS: (key) => client.withKeys("benchmark", [`${key}a`, `${key}b`, `${key}c`, `${key}d`], noWork),
  CLIENT_ONCE: async (key) =>
    assert(await client.once("benchmark", `${key}-${process.hrtime.bigint()}`, { keepForMs: 1000 }, noWork)),
  CLIENT_LAST_SLOT: () => client.withKey("semaphore", "nearly-full", { ifAvailable: true }, noWork),
  CLIENT_REFUSAL: () => assert.rejects(client.withKey("semaphore", "full", { ifAvailable: true }, noWork), HeldError),
  BARE_HTTP: async (key) => {
    const { leaseId } = JSON.parse(await send("POST", `/v1/locks/benchmark/keys/${key}/acquire`, "{}"));
    await send("DELETE", `/v1/leases/${leaseId}`);
  },
};
