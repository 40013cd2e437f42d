class HoldfastError(Exception):
    """The base class of this package's errors. Raised directly for an invalid call, such as for an unknown lock."""


class HeldError(HoldfastError):
    """Another caller held the key for the whole wait, or during a ``blocking=False`` call. The block has not run."""


class LeaseLostError(HoldfastError):
    """The lease was lost before the block finished. Another pod may do the same work."""


class UnavailableError(HoldfastError):
    """The sidecar was unreachable or had no Redis quorum. The block has not run.

    The client raises this after retrying for ten seconds, or for the call's wait time if that is longer.
    """


class NestedError(HoldfastError):
    """The caller is already running work under the same key, Leader lock or Shards lock. Locks are not reentrant.

    For a key, the caller is the thread or the task of the block that holds it, or a step of its ``Lease.to_thread``.
    Other threads and tasks wait for the key, even if that block has started them.
    """


class ClosedError(HoldfastError):
    """The client was closed, which interrupts waiting calls and tells leaders and shards to stop."""
