"""Finds the thread pool calls that other threads are running, by inspecting their stacks.

No public API leads from a cancelled ``await`` to the thread that is still running its call. Only this module and
``_heap`` depend on the internals of concurrent.futures, asyncio, AnyIO and asgiref. If those change, a call appears
without its context or as unreadable. The client then assumes that the call may belong to the lock's work, which at
worst delays the lock's release.
"""

import asyncio
import concurrent.futures
import functools
import gc
import sys
import threading
from collections.abc import Iterable, Iterator
from contextvars import Context
from types import BuiltinMethodType, FrameType
from typing import Any, NamedTuple

EXECUTOR_MODULE = "concurrent.futures.thread"
Future = asyncio.Future[Any]


class ThreadCall(NamedTuple):
    """What could be found out about the call that another thread is running."""

    contexts: list[Context]  # The contextvars contexts in which the call runs. Empty for run_in_executor.
    futures: list[Future]  # The asyncio futures that will receive the call's result.
    # Whether the thread belongs to a pool, but the future of its call could not be found. The call may then belong to
    # any lock's work.
    is_unreadable: bool


def busy_threads() -> dict[int, ThreadCall]:
    """Returns the call that each thread is running, by thread ID. Omits the current thread and idle pool threads."""
    top_frames, calls = sys._current_frames(), {}
    top_frames.pop(threading.get_ident(), None)
    for ident, top_frame in top_frames.items():
        stack = []
        frame: FrameType | None = top_frame
        while frame:
            if (module := str(frame.f_globals.get("__name__"))) != "threading":
                stack.append((module, frame))
            frame = frame.f_back
        modules = [module for module, _ in stack]
        inner = next((module for module in modules if module != "queue"), "")
        is_idle = inner == EXECUTOR_MODULE or (inner.startswith("anyio") and "queue" in modules)
        if not is_idle or modules.count(inner) > 1:
            calls[ident] = _describe_stack(stack)
    return calls


def _describe_stack(stack: list[tuple[str, FrameType]]) -> ThreadCall:
    values: list[object] = []
    for module, frame in stack:
        names = {"self", "context"}.intersection(frame.f_code.co_varnames + frame.f_code.co_freevars)
        if names and module.startswith((EXECUTOR_MODULE, "anyio", "asgiref")):
            variables = frame.f_locals
            values += map(variables.get, ("context", "func", "future"))
            if hasattr(work_item := variables.get("self"), "future"):
                values += getattr(work_item, "__dict__", {}).copy().values()
    root = stack[-1][0] if stack else ""
    is_pool = root.startswith((EXECUTOR_MODULE, "anyio")) and root != "anyio.from_thread"
    return describe_call(values, is_pool=is_pool and not any(module.startswith("asyncio") for module, _ in stack))


def describe_call(values: list[object], *, is_pool: bool) -> ThreadCall:
    """Builds a ``ThreadCall`` from the contexts and futures among the values that a pool stores for one call."""
    # Find the asyncio futures that wait for this call. asyncio links its future to the executor's future through a done
    # callback, so search those callbacks. A call from a plain executor.submit() has no asyncio future.
    jobs = [getattr(value, "_done_callbacks", None) for value in values if isinstance(value, concurrent.futures.Future)]
    links = [each for job in jobs for each in job or () if "asyncio" in str(getattr(each, "__module__", ""))]
    futures = [value for value in (*values, *objects_captured_by(links)) if isinstance(value, asyncio.Future)]
    is_plain = jobs and None not in jobs and not links
    contexts = [context for value in values if isinstance(context := _find_receiver_of_bound_method(value), Context)]
    return ThreadCall(contexts, futures, is_pool and not (futures or is_plain))


def _find_receiver_of_bound_method(value: object) -> object:
    """Returns the object behind a bound built-in method such as ``Context.run``, looking inside partials and tuples."""
    if type(value) is tuple and value:
        return _find_receiver_of_bound_method(value[0])  # An executor stores a function and its arguments as a tuple.
    if type(value) is functools.partial:
        return _find_receiver_of_bound_method(value.func)
    return value.__self__ if type(value) is BuiltinMethodType else value


def objects_captured_by(callbacks: Iterable[object]) -> Iterator[object]:
    """Yields the ``__self__`` and the closure variables of each callback."""
    for callback in callbacks:
        yield getattr(callback, "__self__", None)
        yield from gc.get_referents(*getattr(callback, "__closure__", None) or ())


def callback_contexts(future: Future) -> list[Context]:
    """Returns the contexts of a pending future's callbacks, which show where it was created or is awaited."""
    return [context for _, context in getattr(future, "_callbacks", None) or ()]


def has_no_awaiting_task(future: Future) -> bool:
    """Returns whether no task awaits the future any more, as after a cancellation or a failed ``gather``."""
    if not hasattr(future, "_callbacks"):
        return future.done()
    waiters = [future]
    for waiter in waiters:
        if waiter.done():
            return True
        held = objects_captured_by(callback for callback, _ in getattr(waiter, "_callbacks", None) or ())
        waiters += [each for each in held if isinstance(each, asyncio.Future) and each not in waiters]
    return not any(isinstance(waiter, asyncio.Task) for waiter in waiters)
