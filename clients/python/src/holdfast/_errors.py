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

    Held keys are tracked in a context variable. A task inherits the context of the block that starts it, so it also
    counts as holding that block's keys. If the block does not await the task, the task can safely wait for the same
    key. To allow that, start it with ``context=contextvars.Context()``.
    """


class ClosedError(HoldfastError):
    """The client was closed, which interrupts waiting calls and tells running work to stop."""
