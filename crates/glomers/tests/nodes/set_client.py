"""A client of set_server.c. It refuses to add 1, and loses its connection when it has added 2."""

import socket
import sys

from glomers_client import ABORT, Body, Failed, serve


class Client:
    def __init__(self) -> None:
        print("open", file=sys.stderr)

    def close(self) -> None:
        print("close", file=sys.stderr)

    def call(self, request: str) -> str:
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
