#!/usr/bin/env node
// Writes a report once for each due time, in one of all pods.
import { setTimeout } from "node:timers/promises";
import { Holdfast } from "@holdfast-dev/client";

const LOCK = "jobs";
const JOB = "report";
const PERIOD_MS = 3_600_000;
const OFFSET_MS = 0;
const WINDOW_MS = 3 * 3_600_000; // A run may start this long after its due time.
const KEEP_FOR_MS = 24 * 3_600_000;
const RETRY_DELAY_MS = 60_000;
const RUN_TIMEOUT_MS = 3_600_000; // Only an exit of the process stops a run that hangs.

const holdfast = new Holdfast();
const stopping = new AbortController();

/**
 * Must reject unless it has finished.
 * @param {string} due
 * @param {import("@holdfast-dev/client").Lease} lease
 */
async function writeReport(due, lease) {
  console.log(`report of ${due} with token ${lease.fencingToken}`);
  await setTimeout(1000, null, { signal: lease.signal }); // Your work.
}

/** @param {number} after */
const nextDue = (after) => after - ((after - OFFSET_MS) % PERIOD_MS) + PERIOD_MS;

/** @param {number} time */
const utc = (time) => new Date(time).toISOString().replace(".000", "");

/**
 * Resolves when this pod or another one has finished the run.
 * @param {number} due
 */
async function run(due) {
  await holdfast.once(LOCK, `${JOB}-${utc(due)}`, { keepForMs: KEEP_FOR_MS, signal: stopping.signal }, async ({ signal }) => {
    if (Date.now() > due + WINDOW_MS) throw new Error("the run's window is over");
    await holdfast.withKey(LOCK, JOB, { waitMs: WINDOW_MS, signal }, async (lease) => {
      const watchdog = globalThis.setTimeout(() => {
        console.error(`exiting, because ${JOB} of ${utc(due)} hangs`);
        process.exit(1);
      }, RUN_TIMEOUT_MS);
      await writeReport(utc(due), lease).finally(() => clearTimeout(watchdog));
    });
  });
}

const start = Date.parse(process.env.JOB_START ?? "");
if (Number.isNaN(start) || utc(start) !== process.env.JOB_START) {
  throw new Error("set JOB_START to a time in UTC, such as 2027-01-31T00:00:00Z");
}
if (WINDOW_MS >= KEEP_FOR_MS) throw new Error("make the window shorter than keepFor, or finished runs repeat");

process.on("SIGTERM", () => stopping.abort());
let due = nextDue(Math.max(start - 1, Date.now() - WINDOW_MS));
let retryAt = 0;
while (!stopping.signal.aborted) {
  const delay = Math.max(due, retryAt) - Date.now();
  if (delay > 0) {
    await setTimeout(Math.min(delay, 1000));
    continue;
  }
  try {
    await run(due);
  } catch (error) {
    console.error(`${JOB} of ${utc(due)} has not finished:`, error);
    if (stopping.signal.aborted || Date.now() <= due + WINDOW_MS) {
      retryAt = Date.now() + RETRY_DELAY_MS;
      continue;
    }
    console.error(`giving up on ${JOB} of ${utc(due)}`);
  }
  due = nextDue(due);
}
