"""Warns if a key is released before the enclosing Django transaction commits.

This uses only documented Django functions, and only if the application has imported them. It sends no query and opens
no connection. Django transactions belong to a thread and never to an event loop, so only ``Client`` checks.
"""

import contextlib
import sys
import threading
from types import ModuleType

from ._sidecar import log

_warn_once_lock = threading.Lock()  # Acquired by the thread that logs the warning, and never released.


def warn_of_open_transaction(key: str) -> None:
    """Logs a warning, once per process, if this thread is in an ``atomic`` block of any database."""
    conf, transaction = sys.modules.get("django.conf"), sys.modules.get("django.db.transaction")
    if not conf or not transaction or _warn_once_lock.locked():
        return
    with contextlib.suppress(Exception):  # A diagnostic must not fail work that has succeeded.
        for alias in conf.settings.DATABASES if conf.settings.configured else ():
            if _is_in_transaction(transaction, alias) and _warn_once_lock.acquire(blocking=False):
                log.warning(
                    "%s was released before the transaction of the Django database %r was committed, so the next holder"
                    " can read stale rows and overwrite this update; begin transaction.atomic() inside the key's block,"
                    " and with ATOMIC_REQUESTS decorate the view with transaction.non_atomic_requests",
                    key,
                    alias,
                )


def _is_in_transaction(transaction: ModuleType, alias: str) -> bool:
    """Returns whether an ``atomic`` block is open, other than those with which Django's ``TestCase`` wraps a test."""
    try:
        transaction.get_rollback(using=alias)  # Unlike get_autocommit, it never connects.
    except Exception:  # No atomic block is open, or the database's backend cannot be loaded.
        return False
    try:
        # A durable block raises RuntimeError inside any atomic block except a TestCase's. With savepoint=False it runs
        # no SQL.
        with transaction.atomic(using=alias, savepoint=False, durable=True):
            return False
    except RuntimeError:
        return True
