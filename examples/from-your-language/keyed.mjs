#!/usr/bin/env node
// Works on one order, as the only process in all pods: keyed.mjs ORDER
import { setTimeout } from "node:timers/promises";
import { Holdfast } from "@holdfast-dev/client";

await new Holdfast().withKey("orders", process.argv[2], { waitMs: 60_000 }, async ({ fence, fencingToken, signal }) => {
  console.log(`${fence} with token ${fencingToken}`);
  await setTimeout(1000, null, { signal });
});
