"""A node's program: its modules, its streams, and its execution."""

from __future__ import annotations

import ast
import importlib.machinery
import importlib.util
import io
import logging
import os
import sys
import traceback
from typing import Any

from .blocking import WAITING, Names, compile_waiting, parse
from .loop import Loop, Waits
from .state import POLL_NS, State
from .streams import Output
from .threads import Timers
from .waiting import Wait, Waiting

PROJECT = "/project"
# The runtime's files, which are hidden from tracebacks.
OWN_FILES = os.path.dirname(__file__)
# Replaces the KeyboardInterrupt with which the playground ends a step that takes too long.
INTERRUPTED = (
    "Stopped: the program kept running without waiting for input or a timer. Look for an endless loop near this line.\n"
)


class Program(State):
    """A node's program."""

    def __init__(self, directory: str, path: str, words: list[str], seed: int, polls_after_timeout: int) -> None:
        super().__init__(polls_after_timeout)
        self.directory, self.path, self.argv = directory, path, [path, *words]
        # Where its modules are: beside the program, or in the project's directory, as with `PYTHONPATH=.`.
        self.roots = list(dict.fromkeys([os.path.dirname(path), PROJECT]))
        self.outputs = Output(1), Output(2)
        self.stdout = io.TextIOWrapper(io.BufferedWriter(self.outputs[0]), encoding="utf-8", write_through=False)
        self.stderr = io.TextIOWrapper(
            io.BufferedWriter(self.outputs[1]), encoding="utf-8", errors="backslashreplace", line_buffering=True
        )
        self.environment: dict[bytes, bytes] = {}
        self.modules: dict[str, Any] = {}
        self.outer_loop: Any = None
        self.deadline_ns: int | None = 0
        self.has_started = False
        self.exit: int | None = None
        # Only for a blocking program.
        self.names: Names | None = None
        self.coroutine: Any = None
        self.wait: Wait | None = None
        self.loop = Loop(self)
        self.timers = Timers(self, self.report)
        self.logger = logging.RootLogger(logging.WARNING)
        self.loggers = logging.Manager(self.logger)
        # The functions of `random` share one generator, so each node gets its own copy of the module.
        self.modules["random"] = self.random = copy_of("random")
        self.random.seed(seed)

    def step(self, now_ns: int, data: bytes) -> None:
        """Delivers input, and runs the program until it blocks."""
        self.now_ns, self.empty_polls = now_ns, 0
        self.input.unread += data
        if data:
            self.polls, self.pause_ns = 0, POLL_NS
        try:
            if not self.has_started:
                self.has_started = True
                self.run_main()
            else:
                # A timer may have given the event loop work.
                has_work = self.timers.run_due() and not self.coroutine
                if not (self.wakes() or has_work):
                    return
            while self.coroutine and self.exit is None:
                wait = self.coroutine.send(None)
                if not wait.is_over(self):
                    self.wait, self.deadline_ns = wait, wait.until_ns
                    return
            while self.exit is None:
                self.loop.round()
                if self.main and self.main.done():
                    self.main.result()
                    self.end(0)
                elif self.waits():
                    return
        except StopIteration:
            self.end(0)
        except SystemExit as end:
            self.end(self.status_of(end.code))
        except KeyboardInterrupt as error:
            self.report(error)
            raise
        except BaseException as error:
            self.report(error)
            self.end(1)

    def next_ns(self) -> int | None:
        """When the program next wakes without input."""
        return min((due for due in (self.deadline_ns, self.timers.next_ns()) if due is not None), default=None)

    def run_main(self) -> None:
        module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec("__main__", None, origin=self.path))
        module.__file__ = self.path
        sys.modules["__main__"] = module
        self.modules["__main__"] = module
        trees = self.trees_of(self.path, {})
        if trees:
            self.names = Names(trees.values())
            code = compile_waiting(trees[self.path], self.path, self.names)
        else:
            code = compile(read(self.path), self.path, "exec")
        module.__dict__[WAITING] = Waiting(self)
        try:
            coroutine = eval(code, module.__dict__)
        except Waits:
            return
        if coroutine is None:
            self.end(0)
        self.coroutine = coroutine

    def trees_of(self, path: str, trees: dict[str, ast.Module]) -> dict[str, ast.Module]:
        """The syntax trees of a file and its imports; empty if they use asyncio, which does its own waiting."""
        trees[path] = parse(read(path), path)
        for name in imports_of(trees[path]):
            if name.split(".")[0] == "asyncio":
                return {}
            for root in [*self.roots, os.path.dirname(path)]:
                for ending in (".py", "/__init__.py"):
                    imported = f"{root}/{name.replace('.', '/')}{ending}"
                    if imported not in trees and os.path.isfile(imported) and not self.trees_of(imported, trees):
                        return {}
        return trees

    def wakes(self) -> bool:
        """Whether what it waited for has come."""
        has_input = self.wait.takes_input and self.input.unread if self.wait else self.loop.select(None)
        if has_input:
            return True
        if self.deadline_ns is None or self.deadline_ns > self.now_ns:
            return False
        self.expired_at_ns = self.now_ns
        return True

    def waits(self) -> bool:
        """Whether the program must wait before its next iteration. Sets the deadline if so."""
        if self.loop.select(None):
            return False
        timeout_ms = self.loop.timeout_ms()
        if timeout_ms == 0:
            if self.polls_for_free():
                return False
            self.deadline_ns = self.now_ns + POLL_NS
        else:
            self.deadline_ns = None if timeout_ms is None else self.now_ns + timeout_ms * 1_000_000
        return True

    def status_of(self, code: Any) -> int:
        if code is None or isinstance(code, int):
            return (code or 0) & 255
        print(code, file=self.stderr)
        return 1

    def end(self, status: int) -> None:
        if self.exit is None:
            self.stdout.flush()
            self.exit = status

    def report(self, error: BaseException) -> None:
        """Prints an error as Python does, without the runtime's frames."""
        whole = traceback.TracebackException.from_exception(error)
        shown: traceback.TracebackException | None = whole
        while shown:
            shown.stack[:] = [frame for frame in shown.stack if not frame.filename.startswith(OWN_FILES)]
            shown = shown.__cause__ or shown.__context__
        lines = list(whole.format())
        if isinstance(error, KeyboardInterrupt):
            lines[-1] = INTERRUPTED
        print(*lines, sep="", end="", file=self.stderr)


def imports_of(tree: ast.Module) -> list[str]:
    """The names of the modules that a module may import."""
    names = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names += [name.name for name in node.names]
        elif isinstance(node, ast.ImportFrom):
            prefix = f"{node.module}." if node.module else ""
            names += [node.module or "__init__", *(prefix + name.name for name in node.names)]
    return names


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def copy_of(name: str) -> Any:
    """Another instance of a module of the standard library."""
    spec = importlib.util.find_spec(name)
    assert spec and spec.loader, f"there is no module {name}"
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
