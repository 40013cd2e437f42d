"""Wraps work functions for the blocking client, and rejects coroutine and generator functions.

Calling such a function returns immediately, so its body would only run after the lock has been released.
"""

import contextlib
import functools
import inspect
from collections.abc import Callable, Iterator
from types import TracebackType

from ._errors import HoldfastError

_COROUTINE_ERROR_MESSAGE = "the work is a coroutine function, which Client would never run; use AsyncClient"
_GENERATOR_ERROR_MESSAGE = "the work is a generator, whose body would run after the release; use a with block inside it"


def require_synchronous_function[**P, R](work: Callable[P, R]) -> Callable[P, R]:
    """Raises ``HoldfastError`` if ``work`` is a coroutine or generator function, and otherwise returns a wrapper.

    The wrapper also checks the result, because a lambda or a decorator can hide the kind of the function.
    """
    if inspect.iscoroutinefunction(work):
        raise HoldfastError(_COROUTINE_ERROR_MESSAGE)
    if inspect.isgeneratorfunction(work) or inspect.isasyncgenfunction(work):
        raise HoldfastError(_GENERATOR_ERROR_MESSAGE)

    def run(*args: P.args, **kwargs: P.kwargs) -> R:
        result = work(*args, **kwargs)
        if inspect.iscoroutine(result):
            result.close()
            raise HoldfastError(_COROUTINE_ERROR_MESSAGE)
        is_lazy = inspect.isgenerator(result) or inspect.isasyncgen(result)
        if is_lazy or isinstance(result, contextlib.ContextDecorator | contextlib.AsyncContextDecorator):
            require_synchronous_function(inspect.unwrap(work))
        return result

    return run


class LockContextManager[T]:
    """Holds a lock during a ``with`` block or, when used as a decorator, during each call of a plain function."""

    def __init__(self, create: Callable[[], contextlib.AbstractContextManager[T]]) -> None:
        self._create_manager = create
        self._manager = create()

    def __enter__(self) -> T:
        return self._manager.__enter__()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> bool | None:
        return self._manager.__exit__(kind, error, traceback)

    def __call__[**P, R](self, work: Callable[P, R]) -> Callable[P, R]:
        run = require_synchronous_function(work)

        @functools.wraps(work)
        def guarded(*args: P.args, **kwargs: P.kwargs) -> R:
            with self._create_manager():
                return run(*args, **kwargs)

        return guarded


def lock_context_manager[**P, T](method: Callable[P, Iterator[T]]) -> Callable[P, LockContextManager[T]]:
    """Like ``contextlib.contextmanager``, but the result refuses to decorate coroutine and generator functions."""
    manager = contextlib.contextmanager(method)

    @functools.wraps(method)
    def create(*args: P.args, **kwargs: P.kwargs) -> LockContextManager[T]:
        return LockContextManager(functools.partial(manager, *args, **kwargs))

    return create
