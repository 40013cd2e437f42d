/** The base of this package's errors. By itself, it means a wrong call, such as for a lock that the pod lacks. */
export class HoldfastError extends Error {
  override name = "HoldfastError";
}

/** Another caller held a key for the whole wait, or when a call with `ifAvailable` asked. The work has not run. */
export class HeldError extends HoldfastError {
  override name = "HeldError";
}

/** The lease was lost before the work had ended. Another pod may do the same work. */
export class LeaseLostError extends HoldfastError {
  override name = "LeaseLostError";
}

/** The sidecar did not respond or had no quorum for ten seconds, or for the wait if that is longer. The work has not run. */
export class UnavailableError extends HoldfastError {
  override name = "UnavailableError";
}

/**
 * The caller already runs work under this key, leadership or lock of shards.
 *
 * Listeners, timers and promises inherit the keys of the work that triggers them. If the work does not await such a
 * function, wrap it outside the work with `AsyncResource.bind`, so that it can wait for the same key.
 */
export class NestedError extends HoldfastError {
  override name = "NestedError";
}
