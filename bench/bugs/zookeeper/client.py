"""A lin-kv client for ZooKeeper. A key is a znode.

ZooKeeper does not promise fresh reads, even after `sync`. So a read counts only after the client has written the same
value again, on the condition that the znode has no newer version.
"""

import json
import sys
from collections.abc import Callable

from glomers_client import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Failed, serve
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

TIMEOUT = 2

# All requests share one session. Kazoo reconnects, but never sends a request twice.
session = KazooClient(sys.argv[1], connection_retry={"max_tries": -1, "delay": 0.1, "max_delay": 0.5})
session.start_async().wait(TIMEOUT)


class Client:
    def __init__(self) -> None:
        if not session.connected:
            raise ConnectionError("not connected")

    def update(self, key: int, change: Callable[[int | None], int | None]) -> int | None:
        """Changes a value atomically, and returns the old one."""
        path = f"/{key}"
        for _ in range(5):
            value: int | None = None
            try:
                data, status = session.get_async(path).get(timeout=TIMEOUT)
            except NoNodeError:
                written = session.create_async(path, json.dumps(change(value)).encode())
            except Exception as error:
                raise Failed(TEMPORARILY_UNAVAILABLE, repr(error)) from error
            else:
                value = json.loads(data)
                written = session.set_async(path, json.dumps(change(value)).encode(), status.version)
            try:
                written.get(timeout=TIMEOUT)
            except (BadVersionError, NodeExistsError, NoNodeError):
                continue
            return value
        raise Failed(TEMPORARILY_UNAVAILABLE, "the key keeps changing")

    def read(self, op: Body) -> Body:
        if (value := self.update(op["key"], lambda value: value)) is None:
            raise Failed(KEY_DOES_NOT_EXIST)
        return {"value": value}

    def write(self, op: Body) -> None:
        self.update(op["key"], lambda _: op["value"])

    def cas(self, op: Body) -> None:
        value = self.update(op["key"], lambda value: op["to"] if value == op["from"] else value)
        if value != op["from"]:
            raise Failed(KEY_DOES_NOT_EXIST if value is None else PRECONDITION_FAILED)


serve(Client)
