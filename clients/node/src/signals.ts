import { setMaxListeners } from "node:events";

/** Returns a controller whose signal takes many listeners without a warning of a leak. */
export function newAbortController(): AbortController {
  const controller = new AbortController();
  try {
    setMaxListeners(Infinity, controller.signal);
  } catch {
    // Node refuses the signals of jsdom, which never warn.
  }
  return controller;
}

const derivedSignals = new WeakMap<AbortSignal, AbortSignal>();

/** Returns a signal that aborts with the caller's. All calls share it, so the caller's gets only one listener. */
export function sharedDerivedSignal(signal: AbortSignal): AbortSignal {
  let derived = derivedSignals.get(signal);
  if (signal.aborted) return signal;
  if (!derived) {
    const controller = newAbortController();
    signal.addEventListener("abort", () => controller.abort(signal.reason), { once: true });
    derivedSignals.set(signal, (derived = controller.signal));
  }
  return derived;
}
