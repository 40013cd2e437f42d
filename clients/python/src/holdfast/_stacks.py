"""Finds the calls that other threads run for a pool, because no API leads from a cancelled wait to its thread.

Only this module and _heap know the insides of concurrent.futures, asyncio, AnyIO and asgiref. If they change, a call on
a stack loses its context or becomes unreadable. Then its owner is unknown, which is safe.
"""

import asyncio
import concurrent.futures
import functools
import gc
import itertools
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from contextvars import Context
from types import BuiltinMethodType, FrameType
from typing import Any, NamedTuple

EXECUTOR_MODULE = "concurrent.futures.thread"
Future = asyncio.Future[Any]


class GcImminentError(Exception):
    """The stacks cannot be read safely at this moment."""


class ThreadCall(NamedTuple):
    contexts: list[Context]  # Those in which it runs. run_in_executor passes none.
    futures: list[Future]  # They get its result.
    is_unreadable: bool


def busy_threads() -> dict[int, ThreadCall]:
    """Leaves out this thread, and those that wait for the next call of their pool."""
    top_frames, calls = _read_without_gc(threading.active_count() + 50, sys._current_frames), {}
    top_frames.pop(threading.get_ident(), None)
    for ident, frame in top_frames.items():
        stack = []
        while frame:
            if (module := str(frame.f_globals.get("__name__"))) != "threading":
                stack.append((module, frame))
            frame = _read_without_gc(1, getattr, frame, "f_back")
        modules = [module for module, _ in stack]
        inner = next((module for module in modules if module != "queue"), "")
        is_idle = inner == EXECUTOR_MODULE or (inner.startswith("anyio") and "queue" in modules)
        if not is_idle or modules.count(inner) > 1:
            calls[ident] = _describe_stack(stack)
    return calls


def _read_without_gc(new_objects: int, read: Callable[..., Any], *args: object) -> Any:
    """Python 3.11 can deadlock or crash if an object that it creates for another thread's frame starts a collection."""
    threshold = gc.get_threshold()[0]
    if sys.version_info >= (3, 12) or not gc.isenabled() or not threshold:
        return read(*args)
    # Threads switch after a call, but not after the step of an iterator. So the count still holds for the read.
    for count, _, _ in itertools.islice(iter(gc.get_count, None), 3):
        if count + 1 + new_objects < threshold:
            return read(*args)
        gc.collect(0)  # It is nearly due.
    raise GcImminentError


def _describe_stack(stack: list[tuple[str, FrameType]]) -> ThreadCall:
    values: list[object] = []
    for module, frame in stack:
        names = {"self", "context"}.intersection(frame.f_code.co_varnames + frame.f_code.co_freevars)
        if names and module.startswith((EXECUTOR_MODULE, "anyio", "asgiref")):
            variables = _read_without_gc(1, getattr, frame, "f_locals")
            values += map(variables.get, ("context", "func", "future"))
            if hasattr(work_item := variables.get("self"), "future"):
                values += getattr(work_item, "__dict__", {}).copy().values()
    root = stack[-1][0] if stack else ""
    is_pool = root.startswith((EXECUTOR_MODULE, "anyio")) and root != "anyio.from_thread"
    return describe_call(values, is_pool=is_pool and not any(module.startswith("asyncio") for module, _ in stack))


def describe_call(values: list[object], *, is_pool: bool) -> ThreadCall:
    """Finds the contexts and futures among the values that a pool keeps for one call."""
    # An executor's future leads to that of asyncio, unless it comes from a plain submit.
    jobs = [getattr(value, "_done_callbacks", None) for value in values if isinstance(value, concurrent.futures.Future)]
    links = [each for job in jobs for each in job or () if "asyncio" in str(getattr(each, "__module__", ""))]
    futures = [value for value in (*values, *objects_captured_by(links)) if isinstance(value, asyncio.Future)]
    is_plain = jobs and None not in jobs and not links
    contexts = [context for value in values if isinstance(context := _unwrap(value), Context)]
    return ThreadCall(contexts, futures, is_pool and not (futures or is_plain))


def _unwrap(value: object) -> object:
    if type(value) is tuple and value:
        return _unwrap(value[0])  # Since Python 3.14, an executor keeps a function with its arguments.
    if type(value) is functools.partial:
        return _unwrap(value.func)
    return value.__self__ if type(value) is BuiltinMethodType else value


def objects_captured_by(callbacks: Iterable[object]) -> Iterator[object]:
    for callback in callbacks:
        yield getattr(callback, "__self__", None)
        yield from gc.get_referents(*getattr(callback, "__closure__", None) or ())


def callback_contexts(future: Future) -> list[Context]:
    """Returns the contexts from which a pending future was created or is awaited."""
    return [context for _, context in getattr(future, "_callbacks", None) or ()]


def is_abandoned(future: Future) -> bool:
    """Returns whether a wait for it was cancelled, or has ended without it, as in a ``gather`` that has failed."""
    if not hasattr(future, "_callbacks"):
        return future.done()
    waiters = [future]
    for waiter in waiters:
        if waiter.done():
            return True
        held = objects_captured_by(callback for callback, _ in getattr(waiter, "_callbacks", None) or ())
        waiters += [each for each in held if isinstance(each, asyncio.Future) and each not in waiters]
    return not any(isinstance(waiter, asyncio.Task) for waiter in waiters)
