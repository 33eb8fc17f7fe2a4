"""Marks each outermost call from test code into the project.

In the modules of test code, `f(x)` is compiled as `marked(f)(x)`. So a mark also surrounds the
decorators of a function, and the project's own objects stay as they are.
"""

from __future__ import annotations

import ast
import builtins
import functools
import inspect
import os
import re
import sys
from collections.abc import Callable, Coroutine
from contextlib import closing
from importlib.machinery import SourceFileLoader
from time import CLOCK_MONOTONIC, clock_gettime  # Libraries that freeze time leave this clock alone.
from types import CodeType, CoroutineType, FrameType, FunctionType, MethodType
from typing import Any

from glomers_marks import Mark, is_marking, wait, wait_in_loop

ROOT = os.path.join(os.path.realpath(os.environ.get("GLOMERS_PROJECT", ".")), "")
TEST_CODE = re.compile(os.environ.get("GLOMERS_TEST_CODE", "(?!)"))
DEPENDENCIES = re.compile(os.environ.get("GLOMERS_DEPENDENCIES", "(?!)"))
FRAMEWORKS = ("_pytest.runner", "unittest.case", "unittest.suite", "unittest.loader")
BUILTIN = "_glomers_marked"

# A call that takes less virtual time has sent no request. A function loses its marks after this many
# such calls, until one takes longer.
INSTANT_SECONDS = 0.0001
MAX_INSTANT_CALLS = 32
# `None` once a call of the function has waited.
_instant_calls: dict[str, int | None] = {}


@functools.cache
def _own_path(file: str) -> str | None:
    """The path of a file within the project, unless it is a dependency."""
    path = os.path.realpath(file)
    is_own = os.path.isfile(path) and path.startswith(ROOT) and not DEPENDENCIES.search(path[len(ROOT) :])
    return path[len(ROOT) :] if is_own else None


@functools.cache
def is_test_code(file: str) -> bool:
    path = _own_path(file)
    return path is not None and bool(TEST_CODE.search(path))


def _is_project(code: CodeType) -> bool:
    return _own_path(code.co_filename) is not None and not is_test_code(code.co_filename)


def _project_function(callee: Any) -> FunctionType | None:
    """It reads no attribute of an unknown object, which may be a mock or a lazy proxy."""
    kind = type(callee)
    if kind is MethodType:
        return _project_function(callee.__func__)
    if kind is functools.partial:
        return _project_function(callee.func)
    if kind is not FunctionType:
        call = vars(kind).get("__call__")
        return _project_function(call) if type(call) is FunctionType else None
    inner = vars(callee).get("__wrapped__")
    decorated = None if inner is None else _project_function(inner)
    return decorated or (callee if _is_project(callee.__code__) else None)


def _is_outermost() -> bool:
    """The frames below that of the test framework, such as those of `manage.py`, don't count."""
    frame: FrameType | None = sys._getframe(1)
    while frame and frame.f_globals.get("__name__") not in FRAMEWORKS:
        if _is_project(frame.f_code):
            return False
        frame = frame.f_back
    return not is_marking()


def _has_marks(name: str) -> bool:
    return (_instant_calls.get(name) or 0) < MAX_INSTANT_CALLS


def _count(name: str, start: float) -> None:
    count = _instant_calls.get(name, 0)
    has_waited = clock_gettime(CLOCK_MONOTONIC) - start >= INSTANT_SECONDS
    _instant_calls[name] = None if count is None or has_waited else count + 1


def _describe(error: BaseException) -> str:
    """Its message, and then its type and its causes."""
    chain = [error]
    while chain[-1].__cause__ and chain[-1].__cause__ not in chain:
        chain.append(chain[-1].__cause__)
    lines = [" ".join(f"{type(each).__name__}: {each}".split()) for each in chain]
    return "\n".join(lines)


def _call(name: str, call: Callable[[], Any]) -> Any:
    __tracebackhide__ = True
    start = clock_gettime(CLOCK_MONOTONIC)
    try:
        return call()
    finally:
        _count(name, start)


def _marked_call(name: str, call: Callable[[], Any]) -> Any:
    __tracebackhide__ = True
    with closing(Mark("CALL", f"/{name}".encode())) as mark:
        wait(mark.begin())
        try:
            result = _call(name, call)
        except BaseException as error:
            wait(mark.end(500, _describe(error)))
            raise
        wait(mark.end(200))
        return result


async def _await(name: str, coroutine: Coroutine[Any, Any, Any]) -> Any:
    __tracebackhide__ = True
    start = clock_gettime(CLOCK_MONOTONIC)
    try:
        return await coroutine
    finally:
        _count(name, start)


async def _marked_await(name: str, coroutine: Coroutine[Any, Any, Any]) -> Any:
    __tracebackhide__ = True
    # The test may have passed the coroutine to the project.
    if not _is_outermost():
        return await coroutine
    with closing(Mark("CALL", f"/{name}".encode())) as mark:
        await wait_in_loop(mark.begin())
        try:
            result = await _await(name, coroutine)
        except GeneratorExit:
            raise
        except BaseException as error:
            await wait_in_loop(mark.end(500, _describe(error)))
            raise
        await wait_in_loop(mark.end(200))
        return result


def marked(callee: Any) -> Any:
    """The callee, with a mark if the test is about to enter the project."""
    function = _project_function(callee)
    if function is None or not _is_outermost():
        return callee
    name = function.__qualname__.rpartition("<locals>.")[2]

    def call(*arguments: Any, **options: Any) -> Any:
        __tracebackhide__ = True
        has_marks = _has_marks(name)
        bound = functools.partial(callee, *arguments, **options)
        if inspect.iscoroutinefunction(function):
            result = bound()
        else:
            result = (_marked_call if has_marks else _call)(name, bound)
        if type(result) is not CoroutineType:
            return result
        return (_marked_await if has_marks else _await)(name, result)

    return call


def compile_test_code(tree: ast.Module, path: str) -> CodeType:
    for node in [node for node in ast.walk(tree) if isinstance(node, ast.Call)]:
        callee = node.func
        marker = ast.copy_location(ast.Name(BUILTIN, ast.Load()), node)
        node.func = ast.copy_location(ast.Call(marker, [callee], []), node)
        # In a chain of methods, CPython gives each call the line of its method's name.
        if isinstance(callee, ast.Attribute) and node.lineno < (callee.end_lineno or 0) <= (node.end_lineno or 0):
            node.lineno = callee.end_lineno or node.lineno
            node.col_offset = max((callee.end_col_offset or 0) - len(callee.attr), 0)
    return compile(tree, path, "exec", dont_inherit=True)


def parse(path: str) -> tuple[ast.Module, bytes]:
    with open(path, "rb") as file:
        source = file.read()
    return ast.parse(source, path), source


def install() -> None:
    """Affects the modules that are imported from now on. Test code bypasses the cache of bytecode."""
    get_code = SourceFileLoader.get_code

    def get_marked_code(loader: SourceFileLoader, name: str) -> CodeType | None:
        if type(loader) is SourceFileLoader and is_test_code(loader.path):
            return compile_test_code(parse(loader.path)[0], loader.path)
        return get_code(loader, name)

    setattr(builtins, BUILTIN, marked)
    SourceFileLoader.get_code = get_marked_code  # type: ignore[method-assign,assignment]
