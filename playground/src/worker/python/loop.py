"""An event loop that waits like asyncio on Linux, with one `epoll` per iteration, so that traces match native runs.
"""

from __future__ import annotations

import asyncio
import heapq
import math
from collections import deque
from collections.abc import Callable
from typing import Any, NoReturn

from .state import State

# What the monotonic clock shows when a program starts, as under virtual time natively.
CLOCK_START_NS = 1_000_000_000_000


class Waits(BaseException):
    """Raised to leave the program's main module once it waits for its event loop."""


def settle(future: asyncio.Future, result: Any = None, error: Exception | None = None) -> None:
    if future.done():
        return
    if error:
        future.set_exception(error)
    else:
        future.set_result(result)


class ReadTransport(asyncio.ReadTransport):
    """Delivers stdin to a protocol."""

    def __init__(self, loop: Loop, protocol: asyncio.Protocol, waiter: asyncio.Future) -> None:
        super().__init__()
        self._loop, self._protocol = loop, protocol
        loop.call_soon(protocol.connection_made, self)
        loop.call_soon(loop.add_reader, 0, self._read)
        loop.call_soon(settle, waiter)

    def _read(self) -> None:
        data = bytes(self._loop.program.input.unread)
        self._loop.program.input.unread.clear()
        self._protocol.data_received(data)

    def pause_reading(self) -> None:
        self._loop.remove_reader(0)

    def resume_reading(self) -> None:
        self._loop.add_reader(0, self._read)

    def is_reading(self) -> bool:
        return self._loop.reader is not None

    def close(self) -> None:
        self._loop.remove_reader(0)

    def is_closing(self) -> bool:
        return False


class WriteTransport(asyncio.WriteTransport):
    """Writes to one of the outputs at once."""

    def __init__(self, loop: Loop, pipe: Any, protocol: asyncio.Protocol, waiter: asyncio.Future) -> None:
        super().__init__()
        self._pipe = pipe
        loop.call_soon(protocol.connection_made, self)
        loop.call_soon(settle, waiter)

    def write(self, data: Any) -> None:
        self._pipe.flush()
        getattr(self._pipe, "buffer", self._pipe).write(data)
        self._pipe.flush()

    def close(self) -> None:
        pass

    def is_closing(self) -> bool:
        return False

    def get_write_buffer_size(self) -> int:
        return 0


class Loop(asyncio.BaseEventLoop):
    """An event loop that never blocks: `Program.step` runs its iterations."""

    # Private members of the base class, declared for the type checker.
    _ready: deque[Any]
    _scheduled: list[Any]
    _stopping: bool
    _timer_cancelled_count: int
    _run_once: Callable[[], None]

    def __init__(self, program: State) -> None:
        super().__init__()
        self.program = program
        self.reader: asyncio.Handle | None = None
        self._clock_resolution = 1e-9
        self._selector = self
        self._lines: list[asyncio.Future] = []

    def time(self) -> float:
        return self._time_with(self.program.tick())

    def _time_with(self, drift_ns: int) -> float:
        return (CLOCK_START_NS + self.program.now_ns + drift_ns) / 1_000_000_000

    def select(self, _timeout: float | None) -> list:
        """The ready readers, as a selector would return them: that of stdin, if there is input."""
        return [self.reader] if self.reader and self.program.input.unread else []

    def _process_events(self, event_list: list) -> None:
        self._ready.extend(event_list)

    def _write_to_self(self) -> None:
        pass

    def add_reader(self, _file: Any, callback: Callable, *args: Any) -> None:  # type: ignore[override]
        self.reader = asyncio.Handle(callback, args, self)

    def remove_reader(self, _file: Any) -> bool:
        had_one, self.reader = self.reader is not None, None
        return had_one

    def add_signal_handler(self, sig: int, callback: Callable, *args: Any) -> None:  # type: ignore[override]
        pass

    def remove_signal_handler(self, sig: int) -> bool:
        return False

    def _make_read_pipe_transport(self, _pipe: Any, protocol: Any, waiter: Any, _extra: Any = None) -> ReadTransport:
        return ReadTransport(self, protocol, waiter)

    def _make_write_pipe_transport(self, pipe: Any, protocol: Any, waiter: Any, _extra: Any = None) -> WriteTransport:
        return WriteTransport(self, pipe, protocol, waiter)

    def run_in_executor(self, executor: Any, func: Callable, *args: Any) -> asyncio.Future:  # type: ignore[override]
        """Calls a function that would run in a thread. Only reading a line can block."""
        future = self.create_future()
        if func == self.program.stdin.readline:
            self._lines.append(future)
            self.add_reader(0, self._give_lines)
            self._give_lines()
            return future
        try:
            result = func(*args)
        except Exception as error:
            self.call_soon(settle, future, None, error)
        else:
            self.call_soon(settle, future, result)
        return future

    def _give_lines(self) -> None:
        while self._lines and self.program.input.has_line():
            future = self._lines.pop(0)
            self.call_soon(settle, future, self.program.stdin.readline())
        if not self._lines:
            self.remove_reader(0)

    def run_until_complete(self, future: Any) -> NoReturn:
        self.program.main = asyncio.ensure_future(future, loop=self)
        raise Waits

    def run_forever(self) -> NoReturn:
        raise Waits

    def timeout_ms(self) -> int | None:
        """The `epoll` timeout of an iteration, as `_run_once` and its selector compute it."""
        if self._ready or self._stopping:
            return 0
        while self._scheduled and self._scheduled[0]._cancelled:
            self._timer_cancelled_count -= 1
            heapq.heappop(self._scheduled)._scheduled = False
        if not self._scheduled:
            return None
        # This is not a read of the clock: `_run_once` makes that one.
        ms = math.ceil((self._scheduled[0]._when - self._time_with(self.program.drift_ns)) * 1e3)
        # `select.epoll` converts to seconds and back, and rounds up again.
        return max(0, -(-math.ceil(ms * 1e-3 * 1e9) // 1_000_000))

    def round(self) -> None:
        asyncio._set_running_loop(self)
        try:
            self._run_once()
        finally:
            asyncio._set_running_loop(None)
