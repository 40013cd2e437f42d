"""Finds open Django transactions, which would commit only after a key that is acquired now has been released.

It acts only if the application has imported Django, and opens no connection. Django's connections belong to one thread,
so the transactions of other threads are not visible.
"""

import sys


def databases_in_atomic_block() -> list[str]:
    """Returns the aliases of the databases with an open ``atomic`` block. It sends no query.

    The blocks with which ``TestCase`` and pytest-django wrap a test do not count.
    """
    # Look up the attributes too, because another thread may still be importing the modules.
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    connections = getattr(sys.modules.get("django.db"), "connections", None)
    if settings is None or connections is None or not settings.configured:
        return []
    opened = connections.all(initialized_only=True)
    return [each.alias for each in opened if each.in_atomic_block and not _is_test_transaction(each.alias)]


def _is_test_transaction(alias: str) -> bool:
    transaction = sys.modules["django.db.transaction"]
    try:
        # A durable block raises RuntimeError inside any atomic block except a TestCase's. With savepoint=False it runs
        # no SQL.
        with transaction.atomic(using=alias, savepoint=False, durable=True):
            return True
    except RuntimeError:
        return False


def is_writable(alias: str) -> bool:
    """Returns whether a database's open transaction can write. Only PostgreSQL reports that one is read-only."""
    db = sys.modules["django.db"]
    connection = db.connections[alias]
    if connection.get_rollback():
        return False
    if connection.vendor != "postgresql":
        return True
    try:
        with connection.cursor() as cursor:
            cursor.execute("SHOW transaction_read_only")
            return bool(cursor.fetchone()[0] == "off")
    except db.Error:  # The transaction has failed, or its connection is closed.
        return False
