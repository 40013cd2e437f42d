// Captures the real clock and timers at import, because a lease keeps expiring while a test uses fake timers.
import { performance } from "node:perf_hooks";
import timers from "node:timers";

/** Returns the time of the monotonic clock, in milliseconds. */
export const now: () => number = performance.now.bind(performance);
export const { setTimeout, clearTimeout, setImmediate } = timers;

/** Runs code of a library that reads the global `setImmediate`, which a test may have faked or removed. */
export function withRealSetImmediate(run: () => void): void {
  const current = globalThis.setImmediate;
  if (current === setImmediate) return run();
  globalThis.setImmediate = setImmediate;
  try {
    run();
  } finally {
    globalThis.setImmediate = current;
  }
}
