"""Runs the nodes of a playground in one interpreter.

Each node has its own modules, streams, random numbers and event loop, and runs only inside `step`, while virtual time
is frozen.
"""

from __future__ import annotations

import asyncio
import importlib.machinery
import linecache
import logging
import os
import sys
import time
from collections.abc import Callable
from typing import Any, NoReturn

from . import threads
from .blocking import WAITING, compile_waiting, parse
from .program import PROJECT, Program
from .waiting import Waiting


class Loader(importlib.machinery.SourceFileLoader):
    """Loads a module of the project, whose functions may block."""

    def source_to_code(self, data: Any, path: Any, *, _optimize: int = -1) -> Any:  # type: ignore[override]
        if current and current.names:
            return compile_waiting(parse(data, path), path, current.names)
        return super().source_to_code(data, path)

    def exec_module(self, module: Any) -> None:
        if current:
            module.__dict__[WAITING] = Waiting(current)
        super().exec_module(module)


class Finder(importlib.machinery.PathFinder):
    """Finds the project's modules. Each node has its own instances."""

    @classmethod
    def find_spec(cls, fullname: str, path: Any = None, target: Any = None) -> Any:
        spec = current and importlib.machinery.PathFinder.find_spec(fullname, path or current.roots)
        if not current or not spec:
            return None
        if spec.origin and spec.origin.startswith(PROJECT):
            spec.loader = Loader(fullname, spec.origin)
        elif spec.origin or fullname.split(".")[0] in sys.stdlib_module_names:
            return None
        else:
            # A directory without `__init__.py`. Its locations would otherwise be recomputed from `sys.path`.
            spec.submodule_search_locations = list(spec.submodule_search_locations or [])
        current.modules[fullname] = None
        return spec


current: Program | None = None
own_streams = sys.stdin, sys.stdout, sys.stderr
# The dictionary behind `os.environ`. Swapping it is faster than setting each variable.
variables_of: Any = os.environ
own_environment: dict[bytes, bytes] = variables_of._data


def enter(program: Program) -> None:
    global current
    current = program
    sys.modules.update(program.modules)
    sys.argv, variables_of._data = program.argv, program.environment
    sys.stdin, sys.stdout, sys.stderr = program.stdin, program.stdout, program.stderr
    logging.root = logging.Logger.root = program.logger
    logging.Logger.manager = program.loggers
    # Save Pyodide's own event loop.
    program.outer_loop = asyncio._get_running_loop()
    asyncio._set_running_loop(None)
    os.chdir(program.directory)


def leave(program: Program) -> None:
    global current
    for name in program.modules:
        program.modules[name] = sys.modules.pop(name, program.modules[name])
    variables_of._data = own_environment
    sys.stdin, sys.stdout, sys.stderr = own_streams
    asyncio._set_running_loop(program.outer_loop)
    current = None


def start(
    directory: str,
    path: str,
    words: list[str],
    variables: list[tuple[str, str]],
    seed: int,
    polls_after_timeout: int,
    tick_ns: int,
) -> Program:
    linecache.clearcache()
    importlib.invalidate_caches()
    program = Program(directory, path, list(words), seed, polls_after_timeout)
    program.tick_ns = tick_ns
    program.environment = own_environment | {os.fsencode(name): os.fsencode(value) for name, value in variables}
    return program


def end(program: Program) -> None:
    """Discards a program without reporting its pending tasks as errors."""
    tasks: set[Any] = asyncio.all_tasks(program.loop)
    for task in tasks:
        task._log_destroy_pending = False


def step(program: Program, now_ns: int, data: Any) -> tuple[int, int, bytes, bytes, bool]:
    """Returns the deadline or -1, the exit status or -1, stdout, stderr, and whether the program was interrupted."""
    enter(program)
    is_stopped = False
    try:
        program.step(int(now_ns), data.to_bytes())
    except KeyboardInterrupt:
        is_stopped = True
    finally:
        leave(program)
    deadline_ns = program.next_ns()
    status = -1 if program.exit is None else program.exit
    stdout, stderr = (output.take() for output in program.outputs)
    return -1 if deadline_ns is None else deadline_ns, status, stdout, stderr, is_stopped


def run(main: Any, *, debug: bool | None = None, loop_factory: Any = None) -> None:
    """`asyncio.run`, which here leaves the main module."""
    asyncio.get_event_loop().run_until_complete(main)


def own_program() -> Program:
    assert current, "no program runs"
    return current


def exit_now(status: int) -> NoReturn:
    """`os._exit`, which would end the interpreter of all nodes."""
    own_program().end(status)
    raise SystemExit(status)


def ticking(read: Callable[[], float], nanosecond: float) -> Callable[[], float]:
    """A clock that each read advances. Like a built-in function, it does not become a method in a class."""
    return staticmethod(lambda: read() + (current.tick() if current else 0) * nanosecond)


def install() -> None:
    """Replaces functions that would not work here, or would not be deterministic."""
    replaced: Any = asyncio
    replaced.run = run
    replaced.get_event_loop = replaced.new_event_loop = lambda: own_program().loop
    replaced.set_event_loop = lambda _loop: None
    sys.dont_write_bytecode = True
    urandom = os.urandom
    os.urandom = lambda count: current.random.randbytes(count) if current else urandom(count)
    os._exit = exit_now
    for clock in ("time", "monotonic", "perf_counter"):
        for name, nanosecond in ((clock, 1e-9), (f"{clock}_ns", 1)):
            setattr(time, name, ticking(getattr(time, name), nanosecond))
    threads.install(lambda: own_program().timers)
    sys.meta_path.insert(0, Finder)
