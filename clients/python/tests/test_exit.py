"""The sidecar tells a process that is recycled from one that has crashed by a line break on its connection."""

import contextlib
import socket
import subprocess
import sys

import pytest

PROGRAM = """
import os, sys, threading, time, holdfast
threading.Thread(target=holdfast.Client(sys.argv[1]).lead, args=("reports", print), daemon=True).start()
input()
time.sleep(0.2)  # The client has sent its request, but may not have stored the connection yet.
"""


@pytest.mark.parametrize(
    ("end", "last_words"),
    [
        ("sys.exit()", b"\r\n"),
        ("raise ArithmeticError", b""),
        ("os._exit(139)", b""),
        ("os.wait() if os.fork() else sys.exit(); os._exit(139)", b""),
    ],
)
def test_only_an_orderly_exit_is_announced(end, last_words):
    with contextlib.ExitStack() as stack:
        sidecar = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        command = [sys.executable, "-c", PROGRAM + end, f"http://127.0.0.1:{sidecar.getsockname()[1]}"]
        process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE))
        while b"/events" not in (connection := stack.enter_context(sidecar.accept()[0])).recv(4096):
            pass

        process.communicate(b"\n")

        assert connection.recv(4096) == last_words
