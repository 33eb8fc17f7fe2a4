"""A g-set client for Redis with Sentinel. Unless --no-wait is given, an add waits until all replicas have it."""

import sys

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

    def add(self, op: Body) -> None:
        self.connection.send_command("SADD", "set", op["element"])
        self.connection.read_response()
        if "--no-wait" not in sys.argv:
            replica_count = int(sys.argv[2]) - 1
            self.connection.send_command("WAIT", replica_count, 500)
            if self.connection.read_response() != replica_count:
                raise TimeoutError("not all replicas have confirmed the write")

    def read(self, op: Body) -> Body:
        self.connection.send_command("SMEMBERS", "set")
        return {"value": sorted(map(int, self.connection.read_response()))}


serve(Client)
