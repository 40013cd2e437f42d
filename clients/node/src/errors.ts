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
 * A call for a key is refused if the work that holds the key awaits it, or if it passes the `signal` of that work's
 * lease. Any other call waits for the key. That includes a nested call behind a promise that a callback resolves.
 */
export class NestedError extends HoldfastError {
  override name = "NestedError";
}
