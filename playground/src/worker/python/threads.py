"""The parts of `threading` that work without threads: timers and locks.

A timer's function runs while the rest of its program waits, so it is never preempted. Anything that needs a second
thread raises an error that says so.
"""

from __future__ import annotations

import concurrent.futures
import heapq
import inspect
import itertools
import math
import threading
from collections.abc import Callable
from typing import Any, NoReturn

from .state import State
from .waiting import Wait

ADVICE = (
    "is not available in the playground, which has no threads. Use asyncio or threading.Timer, or press Download and "
    "run the program with the native glomers, which supports threads."
)

# The timer whose function is running, or None in the main program.
running: threading.Timer | None = None


def refuse(what: str) -> NoReturn:
    raise RuntimeError(f"{what} {ADVICE}")


class Timers:
    """A program's timers that have started and not finished."""

    def __init__(self, program: State, report: Callable[[BaseException], None]) -> None:
        self.program, self.report = program, report
        # A heap of: the time, the order of insertion, the timer, and its coroutine if its function is sleeping.
        self.due: list[tuple[int, int, threading.Timer, Any]] = []
        self.order = itertools.count()

    def start(self, timer: threading.Timer) -> None:
        self.plan(self.program.now_ns + math.ceil(max(0, timer.interval) * 1e9), timer, None)

    def plan(self, due_ns: int, timer: threading.Timer, coroutine: Any) -> None:
        heapq.heappush(self.due, (due_ns, next(self.order), timer, coroutine))

    def next_ns(self) -> int | None:
        """When the next timer is due. Canceled timers are discarded."""
        while self.due and self.due[0][3] is None and self.due[0][2].finished.is_set():
            heapq.heappop(self.due)
        return self.due[0][0] if self.due else None

    def run_due(self) -> bool:
        """Runs the timers that are due. Returns whether there were any."""
        has_run = False
        while (due_ns := self.next_ns()) is not None and due_ns <= self.program.now_ns:
            _, _, timer, coroutine = heapq.heappop(self.due)
            self.resume(timer, coroutine or call(timer))
            has_run = True
        return has_run

    def resume(self, timer: threading.Timer, coroutine: Any) -> None:
        global running
        running = timer
        try:
            wait: Wait = coroutine.send(None)
            while wait.takes_input or wait.until_ns is None:
                wait = coroutine.throw(RuntimeError(f"Reading stdin in a timer {ADVICE}"))
            self.plan(wait.until_ns, timer, coroutine)
        except (StopIteration, SystemExit):
            pass
        except Exception as error:
            # An exception ends only its own thread.
            self.report(error)
        finally:
            running = None


async def call(timer: threading.Timer) -> None:
    try:
        result = timer.function(*timer.args, **timer.kwargs)
        # A function that sleeps has been rewritten as a coroutine.
        if inspect.iscoroutine(result):
            await result
    finally:
        timer.finished.set()


class Lock:
    """`threading.Lock`. It can be contended only if its holder sleeps or reads stdin."""

    def __init__(self) -> None:
        self.depth = 0
        self.owner: threading.Timer | None = None

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if self.is_free():
            self.depth, self.owner = self.depth + 1, running
            return True
        if blocking and timeout != 0:
            refuse("Waiting for a lock that is held")
        return False

    def is_free(self) -> bool:
        return self.depth == 0

    def release(self) -> None:
        if self.depth == 0:
            raise RuntimeError("release unlocked lock")
        self.depth -= 1

    def locked(self) -> bool:
        return self.depth > 0

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def _at_fork_reinit(self) -> None:
        """For the modules of the standard library that register it."""
        self.depth = 0

    def _is_owned(self) -> bool:
        """For `threading.Condition`."""
        return self.locked() and self.owner is running


class RLock(Lock):
    """`threading.RLock`."""

    def is_free(self) -> bool:
        return self.depth == 0 or self.owner is running


def install(timers: Callable[[], Timers]) -> None:
    """Replaces the parts of `threading`. `timers` returns those of the running program."""

    def start(thread: Any) -> None:
        if type(thread).run is not threading.Timer.run:
            refuse("Starting a thread")
        if thread._started.is_set():
            raise RuntimeError("threads can only be started once")
        thread._started.set()
        timers().start(thread)

    def is_alive(thread: Any) -> bool:
        return thread._started.is_set() and not thread.finished.is_set()

    def join(thread: Any, timeout: float | None = None) -> None:
        if is_alive(thread):
            refuse("Waiting for a timer")

    def wait(_condition: Any, timeout: float | None = None) -> bool:
        return False if timeout == 0 else refuse("Waiting for an event, a condition or a queue")

    # `map` reads its input before it starts a thread, which would fail less clearly if that input is stdin.
    executor: Any = concurrent.futures.Executor
    executor.map = lambda *_, **__: refuse("A thread pool")
    replaced: Any = threading
    replaced.Lock, replaced.RLock = Lock, RLock
    replaced.Thread.start, replaced.Condition.wait = start, wait
    replaced.Timer.is_alive, replaced.Timer.join = is_alive, join
