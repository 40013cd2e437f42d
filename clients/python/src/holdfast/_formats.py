"""Computes key names, fence names and shard numbers.

The results must be the same in all client languages and versions. Otherwise two pods could disagree about a key's name
or shard, and work on the same data.
"""

import hashlib
import operator
import re
import struct
import uuid
from typing import SupportsIndex

from ._errors import HoldfastError

# The longest key that published sidecar versions accept, measured after percent-encoding.
_MAX_ESCAPED_KEY_BYTES = 256
_UNESCAPED_BYTES = bytes(byte for byte in range(0x21, 0x7F) if byte not in b"%#")
_VALID_KEY_PATTERN = re.compile("[^\ud800-\udfff]+")

Key = str | int | uuid.UUID
"""A key within a lock. For locking, an integer or a UUID and its ``str`` are the same key."""


def shard_of(key: Key, of: int) -> int:
    """Maps a key to a shard number from 0 to ``of - 1``, where ``of`` is the number of shards.

    An integer is mapped by its value. A str, or the string form of a UUID, is hashed with the algorithm of Java's
    ``String.hashCode``, as in all Holdfast clients.
    """
    if isinstance(key, SupportsIndex):
        return operator.index(key) % of
    code = 0
    for (unit,) in struct.iter_unpack(">H", _key_to_str(key).encode("utf-16-be", "surrogatepass")):
        code = (31 * code + unit) % 2**32
    return (code if code < 2**31 else code - 2**32) % of


def _key_to_str(key: Key) -> str:
    if isinstance(key, str):
        return str.__str__(key)  # For a member of a str Enum, str() would return its name instead of its value.
    if isinstance(key, uuid.UUID):
        return str(key)
    if isinstance(key, SupportsIndex) and not isinstance(key, bool):
        return str(int(operator.index(key)))
    raise HoldfastError(f"the key is {key!r}; use a str, an int or a UUID")


def key_name(key: Key) -> str:
    """Validates a key and returns the name to send to the sidecar.

    That is the key itself, or its hash if it exceeds the length limit of published sidecar versions.
    """
    if not _VALID_KEY_PATTERN.fullmatch(key := _key_to_str(key)):
        raise HoldfastError(f"the key is {key!r}; use a str of whole Unicode characters that is not empty")
    data = key.encode()
    escaped_length = len(data) + 2 * len(data.translate(None, _UNESCAPED_BYTES))
    return key if escaped_length <= _MAX_ESCAPED_KEY_BYTES else "sha256:" + hashlib.sha256(data).hexdigest()


def fence_name(lock: str, name: str, slot: int) -> str:
    """Builds ``Lease.fence`` in the format ``lock[/name][#slot]``. ``name`` is empty for a leader or a shard."""
    return lock + (name and "/" + name.replace("%", "%25").replace("#", "%23")) + (f"#{slot}" if slot else "")
