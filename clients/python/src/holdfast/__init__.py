"""Runs work in one pod at a time, using the locks of the pod's Holdfast sidecar. Logs to the logger ``holdfast``."""

from ._clients import AsyncClient, Client
from ._errors import ClosedError, HeldError, HoldfastError, LeaseLostError, NestedError, UnavailableError
from ._formats import shard_of
from ._lease import Lease, Shard

__all__ = [
    "AsyncClient",
    "Client",
    "ClosedError",
    "HeldError",
    "HoldfastError",
    "Lease",
    "LeaseLostError",
    "NestedError",
    "Shard",
    "UnavailableError",
    "shard_of",
]
