"""A client of set_server.c. It refuses to add 1, and loses its connection after adding 2 and when it is idle."""

import socket
import sys
import time

from glomers_client import ABORT, Body, Failed, serve


class Client:
    def __init__(self) -> None:
        print("open", file=sys.stderr)
        self.last_used = time.monotonic()

    def close(self) -> None:
        print("close", file=sys.stderr)

    def call(self, request: str) -> str:
        if time.monotonic() - self.last_used > 1.5:
            raise OSError("idle")
        self.last_used = time.monotonic()
        with socket.create_connection((sys.argv[1], 7000)) as server:
            server.sendall(request.encode() + b"\n")
            return server.makefile().readline().strip()

    def add(self, request: Body) -> None:
        if request["element"] == 1:
            raise Failed(ABORT)
        self.call(f"add {request['element']}")
        if request["element"] == 2:
            raise OSError("lost")

    def read(self, request: Body) -> Body:
        return {"value": [int(element) for element in self.call("read").split(",") if element]}


serve(Client)
