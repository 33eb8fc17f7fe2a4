"""A lin-kv client for ZooKeeper. A key is a znode.

ZooKeeper does not promise fresh reads, even after `sync`. But a server answers a read only after the earlier writes of
its session, so each read follows a write to the root.
"""

import contextlib
import json
import sys

from glomers_client import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Failed, serve
from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NodeExistsError, NoNodeError

TIMEOUT = 2

# All requests share one session. Kazoo reconnects, but never sends a request twice.
session = KazooClient(sys.argv[1], connection_retry={"max_tries": -1, "delay": 0.1, "max_delay": 0.5})
session.start_async().wait(TIMEOUT)


def get(path: str) -> tuple[int, int]:
    """The current value and version."""
    try:
        session.set_async("/", b"").get(timeout=TIMEOUT)
        data, status = session.get_async(path).get(timeout=TIMEOUT)
    except NoNodeError as error:
        raise Failed(KEY_DOES_NOT_EXIST) from error
    except Exception as error:
        raise Failed(TEMPORARILY_UNAVAILABLE, repr(error)) from error
    return json.loads(data), status.version


class Client:
    def __init__(self) -> None:
        if not session.connected:
            raise ConnectionError("not connected")

    def read(self, op: Body) -> Body:
        return {"value": get(f"/{op['key']}")[0]}

    def write(self, op: Body) -> None:
        path, data = f"/{op['key']}", json.dumps(op["value"]).encode()
        while True:
            with contextlib.suppress(NoNodeError):
                session.set_async(path, data).get(timeout=TIMEOUT)
                return
            with contextlib.suppress(NodeExistsError):
                session.create_async(path, data).get(timeout=TIMEOUT)
                return

    def cas(self, op: Body) -> None:
        path = f"/{op['key']}"
        value, version = get(path)
        if value != op["from"]:
            raise Failed(PRECONDITION_FAILED)
        try:
            session.set_async(path, json.dumps(op["to"]).encode(), version).get(timeout=TIMEOUT)
        except BadVersionError as error:
            raise Failed(TEMPORARILY_UNAVAILABLE, "the znode has changed") from error


serve(Client)
