"""The conditions that programs wait for, and the functions that wait."""

from __future__ import annotations

import inspect
import math
import sys
from typing import Any

from .state import State


class Wait:
    """What a program waits for: input, or a time."""

    def __init__(self, takes_input: bool, until_ns: int | None = None) -> None:
        self.takes_input, self.until_ns = takes_input, until_ns

    def __await__(self) -> Any:
        yield self

    def is_over(self, program: State) -> bool:
        return bool(self.takes_input and program.input.unread)


class Waiting:
    """Replaces the blocking functions."""

    def __init__(self, program: State) -> None:
        self.program = program

    async def result(self, value: Any) -> Any:
        return await value if inspect.iscoroutine(value) else value

    async def readline(self, stream: Any) -> Any:
        while not self.program.input.has_line():
            await Wait(takes_input=True)
        return stream.readline()

    async def lines(self, stream: Any) -> Any:
        while True:
            yield await self.readline(stream)

    async def input(self, prompt: str = "") -> str:
        print(prompt, end="", flush=True)
        return (await self.readline(sys.stdin)).removesuffix("\n")

    async def read(self, *_: Any) -> None:
        while True:
            await Wait(takes_input=False)

    async def sleep(self, seconds: float) -> None:
        await Wait(takes_input=False, until_ns=self.program.now_ns + math.ceil(seconds * 1e9))

    async def select(self, readers: list, writers: list, _errors: list, seconds: float | None = None) -> tuple:
        program = self.program
        if writers or program.input.unread:
            return (readers if program.input.unread else []), writers, []
        if seconds != 0:
            await Wait(True, None if seconds is None else program.now_ns + math.ceil(seconds * 1e9))
        elif program.looks_too_often() or not program.polls_for_free():
            await Wait(True, program.now_ns + program.pause_ns)
        return (readers if program.input.unread else []), [], []
