"""A g-set client for Valkey Cluster. Unless --no-wait is given, it reports only what the replica has."""

import sys
import redis
from glomers_client import serve


class Client:
    def __init__(self):
        self.connection = redis.Connection(host=sys.argv[1], socket_timeout=1, socket_connect_timeout=1, protocol=2)
        slot = self.call("CLUSTER", "KEYSLOT", "b")
        host = next(entry[2][0] for entry in self.call("CLUSTER", "SLOTS") if entry[0] <= slot <= entry[1])
        self.close()
        self.connection = redis.Connection(host=host.decode(), socket_timeout=1, socket_connect_timeout=1, protocol=2)
        self.connection.connect()

    def close(self):
        self.connection.disconnect()

    def call(self, *command):
        self.connection.send_command(*command)
        return self.connection.read_response()

    def wait(self):
        if "--no-wait" not in sys.argv and self.call("WAITAOF", 1, 1, 500) != [1, 1]:
            raise TimeoutError("the replica has not confirmed the write")

    def add(self, op):
        self.call("SADD", "b", op["element"])
        self.wait()

    def read(self, op):
        elements = self.call("SMEMBERS", "b")
        self.call("INCR", "{b}reads")
        self.wait()
        return {"value": sorted(map(int, elements))}


serve(Client)
