// A lease runs on while fake timers replace the global clock and timers, so this keeps the real ones.
import { performance } from "node:perf_hooks";
import timers from "node:timers";

/** In milliseconds. */
export const now: () => number = performance.now.bind(performance);
export const { setTimeout, clearTimeout } = timers;
