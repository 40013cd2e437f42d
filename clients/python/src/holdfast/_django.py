"""Warns of a key that is released before the Django transaction around it commits.

It uses only documented functions of Django, and only if the application has imported them. It sends no query, and
opens no connection. Django keeps a transaction per thread and none on an event loop, so only ``Client`` calls this.
"""

import contextlib
import sys
import threading
from types import ModuleType

from ._sidecar import log

_warn_once_lock = threading.Lock()  # The thread that logs the warning acquires it, and never releases it.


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
    """Ignores the transactions with which Django's ``TestCase`` wraps each test."""
    try:
        transaction.get_rollback(using=alias)  # Unlike get_autocommit, it never connects.
    except Exception:  # No atomic block is open, or the database's backend cannot be loaded.
        return False
    try:
        # Django refuses a durable block inside any other but that of a TestCase. Without a savepoint it runs no SQL.
        with transaction.atomic(using=alias, savepoint=False, durable=True):
            return False
    except RuntimeError:
        return True
