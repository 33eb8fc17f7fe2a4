"""A g-set client for Redis with Sentinel. Unless --no-wait is given, it reports only what all replicas have."""

import sys
from typing import Any

import redis
from glomers_client import Body, serve


class Client:
    def __init__(self) -> None:
        sentinel = redis.Sentinel([(sys.argv[1], 26379)], socket_timeout=1)
        host, port = sentinel.discover_master("main")
        # WAIT covers the writes of its own connection, so the client must not reconnect in between.
        self.connection = redis.Connection(host=host, port=port, socket_timeout=1)
        self.connection.connect()

    def close(self) -> None:
        self.connection.disconnect()

    def call(self, *command: str | int) -> Any:
        self.connection.send_command(*command)
        return self.connection.read_response()

    def wait_for_replicas(self) -> None:
        replica_count = int(sys.argv[2]) - 1
        if "--no-wait" not in sys.argv and self.call("WAIT", replica_count, 500) != replica_count:
            raise TimeoutError("not all replicas have confirmed the write")

    def add(self, op: Body) -> None:
        self.call("SADD", "set", op["element"])
        self.wait_for_replicas()

    def read(self, op: Body) -> Body:
        elements = self.call("SMEMBERS", "set")
        # The read may have seen other clients' unreplicated adds. A write of its own makes WAIT cover them.
        self.call("INCR", "reads")
        self.wait_for_replicas()
        return {"value": sorted(map(int, elements))}


serve(Client)
