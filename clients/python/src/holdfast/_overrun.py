"""Exits the process after an overrun: work that still runs although its validity has ended."""

import contextlib
import os
import threading
from typing import NoReturn

from ._sidecar import log

# How many seconds work may run after it was told to stop, even without validity. After a process pause, the lease has
# already expired when the work first has a chance to notice.
MIN_TIME_TO_STOP = 1.0
_EXIT_CODE = 70  # EX_SOFTWARE of sysexits.h. All clients use this code.
_LOG_TIMEOUT = 0.2  # How many seconds a blocked log handler or a full pipe may delay the exit.


def log_and_exit(message: str) -> NoReturn:
    """Exits without ``atexit`` handlers, because they may wait for the work, which would continue meanwhile."""
    try:
        thread = threading.Thread(target=_log, args=[message], name="holdfast", daemon=True)
        try:
            thread.start()
        except RuntimeError:  # Python refuses to start a thread during interpreter shutdown.
            _write_to_standard_error(message)
        else:
            thread.join(_LOG_TIMEOUT)
    finally:
        os._exit(_EXIT_CODE)


def _log(message: str) -> None:
    _write_to_standard_error(message)
    if log.hasHandlers():
        log.critical("%s", message)


def _write_to_standard_error(message: str) -> None:
    """Writes to the file descriptor, because log handlers and ``sys.stderr`` may buffer or drop the line."""
    with contextlib.suppress(OSError):
        os.write(2, f"holdfast: {message}\n".encode(errors="replace"))
