import { setTimeout } from "node:timers/promises";
import { Holdfast } from "@holdfast-dev/client";
import cron from "node-cron";

const holdfast = new Holdfast();

// All pods have the same date for one tick, so each tick has its own key.
cron.schedule("*/2 * * * * *", ({ date }) =>
  holdfast.once("orders", `report-${date.toISOString()}`, { keepForMs: 60_000 }, async ({ signal }) => {
    console.log(`report of ${date.toISOString()}`);
    await setTimeout(1000, null, { signal }); // Your work.
  }),
);
