/**
 * The base class of this package's errors. Thrown directly for an invalid call, such as one for a lock that the pod
 * does not have.
 */
export class HoldfastError extends Error {
  override name = "HoldfastError";
}

/**
 * Another caller held the key for the whole wait, or at the time of a call with `ifAvailable`. The work has not run.
 */
export class HeldError extends HoldfastError {
  override name = "HeldError";
}

/** The lease was lost before the work finished. Another pod may do the same work. */
export class LeaseLostError extends HoldfastError {
  override name = "LeaseLostError";
}

/**
 * The sidecar was unreachable or had no Redis quorum for ten seconds, or for the call's wait time if that is longer.
 * The work has not run.
 */
export class UnavailableError extends HoldfastError {
  override name = "UnavailableError";
}

/**
 * The caller is already running work under the same key, Leader lock or Shards lock. Locks are not reentrant.
 *
 * Held keys are tracked in the async context. Listeners, timers and promises inherit that context from the work that
 * triggers them, so they also count as holding its keys. If the work does not await such a function, the function can
 * safely wait for the same key. To allow that, wrap it with `AsyncResource.bind` outside the work.
 */
export class NestedError extends HoldfastError {
  override name = "NestedError";
}
