"""Makes pytest run each case once and in its own process, and marks its calls of the project."""

from __future__ import annotations

import gc
import importlib
import inspect
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import glomers_calls
import pytest
from _pytest.assertion.rewrite import AssertionRewritingHook, rewrite_asserts
from _pytest.junitxml import bin_xml_escape, mangle_test_address
from glomers_marks import patch_clients

# The options of common plugins, by their attributes: coverage, workers, Django's database.
OPTIONS = {"no_cov": True, "numprocesses": 0, "dist": "no", "reuse_db": True, "create_db": False}
# The packages of the plugins that run a failed case again. A mark would override their options.
RETRYING_PLUGINS = {"flaky", "pytest_rerunfailures", "pytest_retry"}

# The plugins that write the results of one execution to pytest's cache, for the next one.
REMEMBERING_PLUGINS = ("lfplugin", "nfplugin")

# It has the name of the only case to run. This module is loaded before pytest captures it.
STDIN = os.dup(0) if "--glomers-case" in sys.argv else None

STDOUT = os.dup(1)

# While the project is imported, CPython's garbage collector would scan its modules many times.
# A threshold of zero suspends it until the cases are collected.
THRESHOLDS = gc.get_threshold() if hasattr(gc, "freeze") else None
if THRESHOLDS:
    gc.set_threshold(0)


def mark_calls() -> None:
    """pytest compiles the modules of tests itself. Their marks are added last, so no message has them."""
    execute = AssertionRewritingHook.exec_module

    def execute_marked(hook: Any, module: Any) -> None:
        path = module.__spec__.origin
        if not glomers_calls.is_test_code(path):
            return execute(hook, module)
        tree, source = glomers_calls.parse(path)
        rewrite_asserts(tree, source, path, hook.config)
        hook._rewritten_names[module.__name__] = Path(path)
        return exec(glomers_calls.compile_test_code(tree, path), vars(module))  # noqa: S102

    AssertionRewritingHook.exec_module = execute_marked  # type: ignore[method-assign,assignment]
    glomers_calls.install()


mark_calls()


def pytest_addoption(parser: Any) -> None:
    parser.addoption("--glomers-migrate", action="store_true", help="only create Django's test databases")
    parser.addoption("--glomers-case", choices=["-"], help="read the name of the only case from stdin")


def override(options: Any) -> None:
    for name, value in OPTIONS.items():
        if hasattr(options, name):
            setattr(options, name, value)


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(early_config: Any) -> Iterator[None]:
    override(early_config.known_args_namespace)
    yield


@pytest.hookimpl(hookwrapper=True)
def pytest_cmdline_main(config: Any) -> Iterator[None]:
    override(config.option)
    yield


def pytest_sessionstart(session: Any) -> None:
    """Removes the plugins that retry or remember. Their options and marks are already known, and stay valid."""
    plugins = session.config.pluginmanager
    for plugin in plugins.get_plugins():
        module = inspect.getmodule(plugin)
        is_retrying = module and module.__name__.partition(".")[0] in RETRYING_PLUGINS
        if is_retrying or plugins.get_name(plugin) in REMEMBERING_PLUGINS:
            plugins.unregister(plugin)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: Any, items: list[Any]) -> None:
    """For a migration, one case that needs the database is set up, and none is called."""
    if not config.option.glomers_migrate:
        return
    config.option.setuponly = True
    with_database = [item for item in items if needs_database(item)]
    if not with_database:
        pytest.exit("no test uses Django's database", returncode=0)
    items[:] = with_database[:1]


def pytest_collection_finish() -> None:
    """Resumes the garbage collector, unless the project has configured it."""
    if THRESHOLDS and gc.get_threshold()[0] == 0:
        gc.collect()
        gc.freeze()
        gc.set_threshold(*THRESHOLDS)


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtestloop(session: Any) -> Iterator[None]:
    """Waits for the name of the case. Until here, the runs of all cases are the same."""
    if STDIN is not None:
        with open(STDIN, encoding="utf-8") as stdin:
            name = stdin.read()
        session.items[:] = [item for item in session.items if reported_name(item) == name]
        session.testscollected = len(session.items)
    yield


def reported_name(item: Any) -> str:
    """Its class and its name in JUnit XML."""
    *classes, name = mangle_test_address(item.nodeid)
    prefix = item.config.option.junitprefix
    return ".".join([prefix, *classes] if prefix else classes) + "::" + bin_xml_escape(name)


def needs_database(item: Any) -> bool:
    has_fixture = {"db", "transactional_db", "live_server"} & set(getattr(item, "fixturenames", ()))
    is_test_case = getattr(getattr(item, "cls", None), "databases", None)
    return bool(has_fixture or is_test_case or item.get_closest_marker("django_db"))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: Any) -> None:
    if "django.apps" in sys.modules and sys.modules["django.apps"].apps.ready:
        importlib.import_module("glomers_commits").begin_case(reported_name(item))
    patch_clients()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call() -> None:
    patch_clients()


def pytest_runtest_logreport(report: Any) -> None:
    if report.failed and report.when != "teardown":
        os.write(STDOUT, b"\n[glomers] a case has failed\n")
