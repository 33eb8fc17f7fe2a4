import os
import socket

import pytest


def add(word, retries=0):
    try:
        with socket.create_connection(("localhost", 6379)) as connection:
            connection.sendall(f"INCR {word}\r\n".encode())
            assert connection.recv(9)
    except OSError:
        if retries or "RETRY" not in os.environ:
            raise
        add(word, retries + 1)


class TestAccount:
    @pytest.mark.parametrize("name", ["Ann Lee (owner)", "Bob"])
    def test_get(self, name):
        if name != "Bob":
            add("first")


@pytest.mark.flaky(reruns=2)
def test_pay():
    add("second")


def test_pay_twice():
    pass
