// Captures the real clock and timers at import, because a lease keeps expiring while a test uses fake timers.
import { performance } from "node:perf_hooks";
import timers from "node:timers";

/** Returns the time of the monotonic clock, in milliseconds. */
export const now: () => number = performance.now.bind(performance);
export const { setTimeout, clearTimeout } = timers;
