"""These results are the same in all languages and versions, or two pods could work on the same row."""

import hashlib
import operator
import re
import struct
import uuid
from typing import SupportsIndex

from ._errors import HoldfastError

_MAX_ESCAPED_KEY_BYTES = 256
_UNESCAPED_BYTES = bytes(byte for byte in range(0x21, 0x7F) if byte not in b"%#")
_VALID_KEY_PATTERN = re.compile("[^\ud800-\udfff]+")

Key = str | int | uuid.UUID
"""As a key of a lock, an integer or a UUID is the same as its ``str``."""


def shard_of(key: Key, of: int) -> int:
    """Returns the shard of a key or an id, from 0 to ``of - 1``.

    An integer goes by its value, and a str or the text of a UUID by Java's ``String.hashCode``.
    """
    if isinstance(key, SupportsIndex):
        return operator.index(key) % of
    code = 0
    for (unit,) in struct.iter_unpack(">H", _key_to_str(key).encode("utf-16-be", "surrogatepass")):
        code = (31 * code + unit) % 2**32
    return (code if code < 2**31 else code - 2**32) % of


def _key_to_str(key: Key) -> str:
    if isinstance(key, str):
        return str.__str__(key)  # For a member of an Enum, str() would return its name.
    if isinstance(key, uuid.UUID):
        return str(key)
    if isinstance(key, SupportsIndex) and not isinstance(key, bool):
        return str(int(operator.index(key)))
    raise HoldfastError(f"the key is {key!r}; use a str, an int or a UUID")


def key_name(key: Key) -> str:
    """Returns the key itself, or its hash if it is too long for released sidecars."""
    if not _VALID_KEY_PATTERN.fullmatch(key := _key_to_str(key)):
        raise HoldfastError(f"the key is {key!r}; use a str of whole Unicode characters that is not empty")
    data = key.encode()
    escaped_length = len(data) + 2 * len(data.translate(None, _UNESCAPED_BYTES))
    return key if escaped_length <= _MAX_ESCAPED_KEY_BYTES else "sha256:" + hashlib.sha256(data).hexdigest()


def fence_name(lock: str, name: str, slot: int) -> str:
    """Takes an empty name for a leader or a shard."""
    return lock + (name and "/" + name.replace("%", "%25").replace("#", "%23")) + (f"#{slot}" if slot else "")
