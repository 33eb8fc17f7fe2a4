"""Cases that end in each way that pytest can report."""

import itertools
import time

import pytest

attempts = itertools.count(1)


@pytest.fixture
def audit():
    yield
    pytest.fail("money is missing")


@pytest.fixture
def account():
    raise ConnectionError("no account")


def test_passes():
    time.sleep(0.1)


def test_fails():
    balance = 2
    assert balance == 1


def test_fails_twice(audit):
    time.sleep(0.1)
    raise ConnectionError("no reply")


def test_teardown(audit):
    pass


def test_setup(account):
    pass


@pytest.mark.parametrize("name", ["Ann Lee"])
def test_get(name):
    pass


@pytest.mark.flaky(reruns=2)
def test_flaky():
    assert next(attempts) > 1


@pytest.mark.flaky(reruns=1)
def test_broken():
    pytest.fail("still broken")


@pytest.mark.skip
def test_skipped():
    pass


def test_interrupted():
    raise KeyboardInterrupt
