"""Finds free ports below the range of outgoing connections, which could take a port before its server binds it."""

import itertools
import random
import socket

_candidates = itertools.count(random.randrange(0, 20_000, 20))


def free_port(offsets: tuple[int, ...] = (0,)) -> int:
    """Returns a port that is free at each of these offsets. No two calls return the same port."""
    while True:
        ports = [10_000 + next(_candidates) % 20_000 for _ in range(max(offsets) + 1)]
        if all(_is_free(ports[0] + offset) for offset in offsets):
            return ports[0]


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def _is_free(port: int) -> bool:
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError:
        return False
    return True
