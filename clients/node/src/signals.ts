import { setMaxListeners } from "node:events";

/** Returns a controller whose signal takes many listeners without a warning of a leak. */
export function newController(): AbortController {
  const controller = new AbortController();
  try {
    setMaxListeners(Infinity, controller.signal);
  } catch {
    // Node refuses the signals of jsdom, which never warn.
  }
  return controller;
}

const followers = new WeakMap<AbortSignal, AbortSignal>();

/** Returns a signal that aborts with the caller's. All calls share it, so the caller's gets only one listener. */
export function follow(signal: AbortSignal): AbortSignal {
  let follower = followers.get(signal);
  if (signal.aborted) return signal;
  if (!follower) {
    const controller = newController();
    signal.addEventListener("abort", () => controller.abort(signal.reason), { once: true });
    followers.set(signal, (follower = controller.signal));
  }
  return follower;
}
