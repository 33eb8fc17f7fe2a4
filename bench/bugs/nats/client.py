"""A lin-kv client for JetStream. A key is a subject of a replicated stream, and its value is the last message.

JetStream does not promise fresh reads. So a read counts only after the client has published the same value again, on
the condition that the subject has no newer message.
"""

import asyncio
import json
import sys
from collections.abc import Callable

import nats
from glomers_client import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TEMPORARILY_UNAVAILABLE, Body, Failed, serve
from nats.js.errors import APIError

NO_MESSAGE_FOUND, WRONG_LAST_SEQUENCE = 10037, 10071


class Client:
    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.run = self.loop.run_until_complete
        self.connection = self.run(nats.connect(sys.argv[1], allow_reconnect=False, max_reconnect_attempts=1))
        self.stream = self.connection.jetstream(timeout=2)

    def close(self) -> None:
        self.run(self.connection.close())
        self.loop.close()

    def last(self, key: int) -> tuple[int | None, int]:
        """The value and its sequence number, which may be stale."""
        try:
            message = self.run(self.stream.get_last_msg("registers", f"key.{key}"))
        except APIError as error:
            if error.err_code == NO_MESSAGE_FOUND:
                return None, 0
            print(error, file=sys.stderr)
            raise Failed(TEMPORARILY_UNAVAILABLE, str(error)) from error
        assert message.data is not None and message.seq is not None
        return json.loads(message.data), message.seq

    def publish(self, key: int, value: int | None, headers: dict[str, str] | None = None) -> None:
        self.run(self.stream.publish(f"key.{key}", json.dumps(value).encode(), headers=headers))

    def update(self, key: int, change: Callable[[int | None], int | None]) -> int:
        """Changes a value atomically, and returns the old one."""
        for _ in range(5):
            value, sequence = self.last(key)
            try:
                self.publish(key, change(value), {"Nats-Expected-Last-Subject-Sequence": str(sequence)})
            except APIError as error:
                if error.err_code == WRONG_LAST_SEQUENCE:
                    continue
                raise
            if value is None:
                raise Failed(KEY_DOES_NOT_EXIST)
            return value
        raise Failed(TEMPORARILY_UNAVAILABLE, "the key keeps changing")

    def read(self, op: Body) -> Body:
        return {"value": self.update(op["key"], lambda value: value)}

    def write(self, op: Body) -> None:
        self.publish(op["key"], op["value"])

    def cas(self, op: Body) -> None:
        if self.update(op["key"], lambda value: op["to"] if value == op["from"] else value) != op["from"]:
            raise Failed(PRECONDITION_FAILED)


serve(Client)
