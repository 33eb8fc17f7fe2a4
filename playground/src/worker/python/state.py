"""The part of a program that its event loop and its blocking calls use: input and time."""

from __future__ import annotations

import asyncio
import io

from .streams import Input

# After a timeout, all but the first polls for events take this much virtual time; see `lockstep`.
POLL_NS = 1000
# How many polls a program may make before time is advanced, and the maximum advance.
MAX_POLLS = 100
LONGEST_PAUSE_NS = 1_000_000


class State:
    """A program's standard input, its clock, and the task that it waits for."""

    def __init__(self, polls_after_timeout: int) -> None:
        self.input = Input()
        self.stdin = io.TextIOWrapper(io.BufferedReader(self.input), encoding="utf-8")
        self.now_ns, self.expired_at_ns = 0, -1
        self.tick_ns, self.drift_ns = 0, 0
        self.polls, self.pause_ns = 0, POLL_NS
        self.polls_after_timeout, self.empty_polls = polls_after_timeout, 0
        self.main: asyncio.Task | None = None

    def tick(self) -> int:
        """Counts a read of a clock, and returns how many nanoseconds the earlier reads have added to it."""
        self.drift_ns += self.tick_ns
        return self.drift_ns - self.tick_ns

    def polls_for_free(self) -> bool:
        """Counts a poll that found nothing in this step, and returns whether it takes no time."""
        self.empty_polls += 1
        return self.expired_at_ns != self.now_ns or self.empty_polls <= self.polls_after_timeout

    def looks_too_often(self) -> bool:
        """Whether the program is polling in a loop, so that time must be advanced."""
        self.polls += 1
        if self.polls <= MAX_POLLS:
            return False
        self.pause_ns = min(2 * self.pause_ns, LONGEST_PAUSE_NS)
        return True
