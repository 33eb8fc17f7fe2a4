import socket

import pytest


def add(word):
    with socket.create_connection(("store", 7000)) as connection:
        connection.sendall(f"add {word}\n".encode())
        assert connection.recv(9)


class TestAccount:
    @pytest.mark.parametrize("name", ["Ann Lee (owner)", "Bob"])
    def test_get(self, name):
        if name != "Bob":
            add("first")


def test_pay():
    add("second")


def test_pay_twice():
    pass
