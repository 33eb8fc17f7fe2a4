"""Extends a Django project's test runner: it prints TAP, and marks the calls of the project."""

from __future__ import annotations

import os
import re
import sys
import traceback
import unittest
from collections.abc import Iterator
from typing import Any

import glomers_calls
from django.conf import settings
from django.test import TestCase
from django.test.utils import get_runner
from glomers_commits import begin_case
from glomers_marks import patch_clients


def emit(*lines: str) -> None:
    """A case may replace `sys.stdout`, or leave a line unfinished."""
    os.write(1, "\n".join(["", *lines, ""]).encode(errors="replace"))


def title(test: unittest.TestCase) -> str:
    return re.sub(r"[\\#]", r"\\\g<0>", test.id())


def stack(error: Any) -> list[str]:
    """The calls that have led to an error, the innermost first."""
    calls = traceback.walk_tb(error[2])
    return [f"{frame.f_code.co_name} ({frame.f_code.co_filename}:{line})" for frame, line in calls][::-1]


def cases_of(suite: Any) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from [test] if isinstance(test, unittest.TestCase) else cases_of(test)


class TapResult(unittest.TextTestResult):
    count = 0
    # The errors of the current case. Those of a class or a module arrive outside of any.
    messages: list[str] | None = None
    # The stack of the first of them.
    calls: list[str]

    def startTest(self, test: unittest.TestCase) -> None:
        super().startTest(test)
        patch_clients()
        self.messages = []
        self.skip_count = len(self.skipped) + len(self.expectedFailures)
        emit(f"# Subtest: {title(test)}")

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        if self.messages is not None:
            is_skipped = self.skip_count < len(self.skipped) + len(self.expectedFailures)
            self.report(test, self.messages, " # SKIP" if is_skipped else "")
        self.messages = None

    def stopTestRun(self) -> None:
        super().stopTestRun()
        emit(f"1..{self.count}")

    def addError(self, test: unittest.TestCase, err: Any) -> None:
        super().addError(test, err)
        self.add_message(test, err)

    def addFailure(self, test: unittest.TestCase, err: Any) -> None:
        super().addFailure(test, err)
        self.add_message(test, err)

    def addSubTest(self, test: unittest.TestCase, subtest: unittest.TestCase, err: Any) -> None:
        super().addSubTest(test, subtest, err)
        if err is not None:
            self.add_message(test, err)

    def add_message(self, test: unittest.TestCase, error: Any) -> None:
        lines = "".join(traceback.format_exception_only(error[0], error[1])).splitlines()
        if not self.messages:
            self.calls = stack(error)
            emit("[glomers] a case has failed")
        if self.messages is None:
            self.report(test, lines, "")
        else:
            self.messages += lines

    def report(self, test: unittest.TestCase, messages: list[str], directive: str) -> None:
        self.count += 1
        if messages:
            block = ["  ---", "  stack: |-", *(f"    {call}" for call in self.calls)]
            block += ["  message: |-", *(f"    {line}" for line in messages), "  ..."]
            emit(f"not ok {self.count} - {title(test)}", *block)
        else:
            emit(f"ok {self.count} - {title(test)}{directive}")


def announce_cases() -> None:
    """A case enters its transaction before the result learns of it."""
    call = TestCase.__call__

    def announced(case: unittest.TestCase, *arguments: Any, **options: Any) -> Any:
        begin_case(case.id())
        return call(case, *arguments, **options)

    TestCase.__call__ = announced


announce_cases()
glomers_calls.install()
Base: Any = get_runner(settings)


class Runner(Base):
    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self.only_migrates = options.get("glomers_migrate")
        self.reads_case = options.get("glomers_case")
        self.parallel = 1

    @classmethod
    def add_arguments(cls, parser: Any) -> None:
        super().add_arguments(parser)
        parser.add_argument("--glomers-migrate", action="store_true", help="only create the test databases")
        parser.add_argument("--glomers-case", choices=["-"], help="read the name of the only case from stdin")

    def build_suite(self, *arguments: Any, **options: Any) -> Any:
        """Waits for the name of the case. Until then, the runs of all cases are the same."""
        suite = super().build_suite(*arguments, **options)
        if not self.reads_case:
            return suite
        name = sys.stdin.buffer.read().decode()
        return self.test_suite([test for test in cases_of(suite) if test.id() == name])

    def get_resultclass(self) -> type[TapResult]:
        return TapResult

    def run_tests(self, *arguments: Any, **options: Any) -> Any:
        if not self.only_migrates:
            return super().run_tests(*arguments, **options)
        self.setup_test_environment()
        self.setup_databases()
        return 0
