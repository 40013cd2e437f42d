import { setMaxListeners } from "node:events";

/** Returns an AbortController whose signal accepts any number of listeners without a `MaxListenersExceededWarning`. */
export function newAbortController(): AbortController {
  const controller = new AbortController();
  try {
    setMaxListeners(Infinity, controller.signal);
  } catch {
    // setMaxListeners rejects jsdom's AbortSignal, which never emits a MaxListenersExceededWarning anyway.
  }
  return controller;
}

/** The term that a lease's signal belongs to. */
interface SignalOwner {
  readonly holdsKeys: boolean;
}

const ownersByLeaseSignal = new WeakMap<AbortSignal, SignalOwner>();

export function newLeaseAbortController(owner: SignalOwner): AbortController {
  const controller = newAbortController();
  ownersByLeaseSignal.set(controller.signal, owner);
  return controller;
}

export function ownerOfSignal(signal: AbortSignal): SignalOwner | undefined {
  return ownersByLeaseSignal.get(signal);
}

const derivedSignals = new WeakMap<AbortSignal, AbortSignal>();

/**
 * Returns a signal that aborts when the given one does. All calls with the same signal share the result, so that the
 * application's signal gets only one listener. A lease's signal is returned as it is.
 */
export function sharedDerivedSignal(signal: AbortSignal): AbortSignal {
  let derived = derivedSignals.get(signal);
  if (signal.aborted || ownersByLeaseSignal.has(signal)) return signal;
  if (!derived) {
    const controller = newAbortController();
    signal.addEventListener("abort", () => controller.abort(signal.reason), { once: true });
    derivedSignals.set(signal, (derived = controller.signal));
  }
  return derived;
}
