"""What the applications in Python do for a request."""

import os
import socket


def send(commands):
    with socket.create_connection(("localhost", 6379)) as connection:
        connection.sendall(commands.encode())
        assert connection.recv(99)


def pay(word):
    if "SPLIT" in os.environ:
        send(f"INCR {word}\r\n")
        send(f"INCR {word}_copy\r\n")
        return ""

    script = f"\"redis.call('incr', '{word}'); redis.call('incr', '{word}_copy')\""
    try:
        send(f"EVAL {script} 0\r\n")
    except OSError:
        if "RETRY" not in os.environ:
            raise
        send(f"EVAL {script} 0\r\n")
    return ""
