"""Finds the calls that other threads are running, on free-threaded Python (without the GIL).

There, reading another thread's frames as ``_stacks`` does can crash the interpreter. This module searches the heap for
the work items of thread pools instead, which cannot crash it because the garbage collector pauses all threads
meanwhile.
"""

import asyncio
import functools
import gc
import sys
import threading
from collections.abc import Callable, Iterator
from contextvars import Context
from typing import Any

from ._stacks import EXECUTOR_MODULE, Future, ThreadCall, describe_call, objects_captured_by

# The local variables into which AnyIO's worker thread unpacks a job tuple.
_ANYIO_JOB_VARIABLES = frozenset({"context", "func", "future"})


def busy_threads(may_belong_to_work: Callable[[Future], bool]) -> dict[int, ThreadCall]:
    """Returns the calls that other threads are running, by searching the heap instead of reading their stacks.

    The result is keyed by thread ID. The heap does not show which thread runs a thread pool's call, so those calls get
    negative numbers as keys instead. A call in an AnyIO thread is found through its asyncio future, and only if
    ``may_belong_to_work`` returns True for that future, meaning that it may come from the work that holds the lock.
    """
    threads = {thread.ident: thread for thread in threading.enumerate()}
    executors = [sys.modules.get(name) for name in (EXECUTOR_MODULE, "asgiref.current_thread_executor")]
    work_item_types = [kind for module in executors if (kind := getattr(module, "_WorkItem", None))]
    found = gc.get_referrers(asyncio.Future, *work_item_types)
    # A work item has no future yet while another thread constructs it.
    items = [
        each for each in found if type(each) in work_item_types and hasattr(each, "future") and each.future.running()
    ]
    calls = [describe_call(_work_item_values(item), is_pool=True) for item in items]
    if workers := list(filter(_runs_anyio_job, threads.values())):
        calls += _anyio_calls([each for each in found if type(each) is asyncio.Future and may_belong_to_work(each)])
        calls += [ThreadCall([], [], True) for worker in workers if not _has_known_anyio_job_layout(worker)]

    def is_idle(thread: threading.Thread | None) -> bool:
        if type(thread).__module__.startswith("anyio"):
            return not _runs_anyio_job(thread)
        return not items and getattr(getattr(thread, "_target", None), "__module__", "") == EXECUTOR_MODULE

    # Unlike threading.enumerate, sys._current_exceptions also lists the threads that a C extension has started.
    others = sys._current_exceptions().keys() - {threading.get_ident()}
    busy = {ident: ThreadCall([], [], False) for ident in others if not is_idle(threads.get(ident))}
    return busy | {-1 - index: call for index, call in enumerate(calls)}


def _work_item_values(work_item: object) -> list[object]:
    """Returns the attribute values of an executor's work item, among which are its context and its future."""
    values = list(vars(work_item).copy().values())
    for value in values[:]:
        function = value[0] if type(value) is tuple and value else value
        if type(function) is functools.partial:  # asgiref keeps the context in the closure of an argument.
            values += objects_captured_by(
                each for each in function.args if getattr(each, "__module__", "") == "asgiref.sync"
            )
    return values


def _runs_anyio_job(thread: Any) -> bool:
    return type(thread).__module__.startswith("anyio") and getattr(thread.queue, "unfinished_tasks", 1) > 0


def _has_known_anyio_job_layout(worker: Any) -> bool:
    """Returns whether an AnyIO worker thread still uses the job tuple that ``_anyio_calls`` looks for.

    If AnyIO has changed it, finding no job does not prove that none is running.
    """
    codes = [method.__code__ for method in vars(type(worker)).values() if hasattr(method, "__code__")]
    return any(_ANYIO_JOB_VARIABLES.issubset(code.co_varnames) for code in codes)


def _anyio_calls(futures: list[Future]) -> Iterator[ThreadCall]:
    """Finds the AnyIO jobs of these futures. A job is a tuple of context, function, arguments, future and scope."""
    for job in gc.get_referrers(*futures) if futures else ():
        if type(job) is tuple and any(type(each) is Context for each in gc.get_referents(job)):
            yield describe_call(gc.get_referents(job), is_pool=True)
