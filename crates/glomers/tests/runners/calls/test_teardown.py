import time

import pytest
from driver import send


@pytest.fixture
def clean_cache():
    yield
    while True:
        try:
            send("PING")
            time.sleep(0.1)
            return send("DEL count")
        except OSError:
            time.sleep(0.1)


def test_count(clean_cache):
    try:
        for _ in range(3):
            assert send("INCR count")
    except OSError:
        pytest.fail("the cache is unavailable")
