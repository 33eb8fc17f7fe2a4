"""A durable set of numbers. A connection carries one request: `add NUMBER` or `read`."""

import contextlib
import json
import os
import re
import socket
import sys

SNAPSHOT = "snapshot"
adds_per_snapshot = int(sys.argv[1])


def load(path: str) -> set[int]:
    """Skips the records that a crash has left incomplete."""
    with contextlib.suppress(FileNotFoundError), open(path) as file:
        return {int(number) for number in re.findall(r"<(\d+)>", file.read())}
    return set()


def save_snapshot() -> None:
    with open("snapshot.new", "w") as file:
        file.writelines(f"<{number}>" for number in numbers)
        file.flush()
    os.replace("snapshot.new", SNAPSHOT)
    os.fsync(directory)
    log.truncate(0)


def add(number: int) -> None:
    log.write(f"<{number}>".encode())
    os.fsync(log)
    numbers.add(number)
    if len(numbers) % adds_per_snapshot == 0:
        save_snapshot()


numbers = load(SNAPSHOT) | load("log")
with open("log", "ab", buffering=0) as log:
    directory = os.open(".", os.O_RDONLY)
    os.fsync(directory)
    listener = socket.create_server(("", 7000))
    while True:
        with contextlib.suppress(ConnectionError, TimeoutError), listener.accept()[0] as peer:
            peer.settimeout(1)
            match peer.makefile().readline().split():
                case ["add", number]:
                    add(int(number))
                    peer.sendall(b"null\n")
                case ["read"]:
                    peer.sendall(json.dumps(sorted(numbers)).encode() + b"\n")
