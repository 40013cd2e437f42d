#!/usr/bin/env node
// Works whenever this pod leads.
import { setTimeout } from "node:timers/promises";
import { Holdfast } from "@holdfast-dev/client";

await new Holdfast().lead("reports", async ({ fencingToken, signal }) => {
  for (;;) {
    console.log(`report with token ${fencingToken}`);
    await setTimeout(1000, null, { signal });
  }
});
