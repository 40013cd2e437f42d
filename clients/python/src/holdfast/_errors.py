class HoldfastError(Exception):
    """The base of this package's errors. By itself, it means a wrong call, such as for a lock that the pod lacks."""


class HeldError(HoldfastError):
    """Another caller held a key for the whole wait, or at a call with ``blocking=False``. The block has not run."""


class LeaseLostError(HoldfastError):
    """The lease was lost before the block had ended. Another pod may do the same work."""


class UnavailableError(HoldfastError):
    """The sidecar did not respond or had no quorum for ten seconds, or for a longer wait. The block has not run."""


class NestedError(HoldfastError):
    """The caller already runs work under this key, leadership or lock of shards.

    A task inherits the keys of the block that starts it. If the block does not wait for the task, start the task with
    ``context=contextvars.Context()``, so that it can wait for the same key.
    """


class ClosedError(HoldfastError):
    """The client was closed, so waits end and work must stop."""
