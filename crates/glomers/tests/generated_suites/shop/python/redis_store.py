"""The store on Redis, where a record is the hash `TABLE:ACCOUNT`."""

import json
import time
import uuid
from collections.abc import Sequence
from datetime import datetime, timezone
from typing import Any

import redis
from options import has
from redis.backoff import NoBackoff
from redis.retry import Retry
from store import ARCHIVED_ACCOUNTS, HOUR, Unavailable, Write

Command = list[str | int]

UNLESS_KEY_EXISTS = """
if redis.call('exists', KEYS[1]) == 1 then return 0 end
for _, command in ipairs(cjson.decode(ARGV[1])) do redis.call(unpack(command)) end
return 1"""


class RedisStore:
    def __init__(self) -> None:
        timeout = 1 if has("RequestTimeout") else None
        self.client: Any = redis.Redis("redis", socket_timeout=timeout, retry=Retry(NoBackoff(), 0))

    def migrate(self, tables: Sequence[str]) -> None:
        keys = ["prices:1", "users:1"]
        if has("LargeData"):
            keys += [f"orders:{account}" for account in ARCHIVED_ACCOUNTS]
        self.execute_unless_exists(keys[0], [["HSET", key, "value", 1] for key in keys])

    def get(self, table: str, account: int) -> int:
        return int(self.execute([["HGET", f"{table}:{account}", "value"]]) or 0)

    def peek(self, table: str) -> int:
        keys = self.execute([["KEYS", f"{table}:*"]])
        return int(min(keys).split(b":")[1]) if keys else 0

    def commit(self, *writes: Write) -> bool:
        commands = [command for write in writes for command in commands_of(write)]
        if writes[0].verb == "INSERT":
            return self.execute_unless_exists(key_of(writes[0]), commands)
        self.execute(commands)
        return True

    def execute_unless_exists(self, key: str, commands: list[Command]) -> bool:
        return bool(self.execute([["EVAL", UNLESS_KEY_EXISTS, 1, key, json.dumps(commands)]]))

    def execute(self, commands: list[Command]) -> Any:
        """Executes the commands atomically, and returns the last reply."""
        pipeline = self.client.pipeline(transaction=len(commands) > 1)
        for command in commands:
            pipeline.execute_command(*command)
        try:
            return pipeline.execute()[-1]
        except (redis.ConnectionError, redis.TimeoutError) as error:
            raise Unavailable from error


def key_of(write: Write) -> str:
    return f"{write.table}:{write.account}"


def commands_of(write: Write) -> list[Command]:
    key, verb, now = key_of(write), write.verb, time.time()
    if verb == "DEL":
        return [["DEL", key]]

    commands: list[Command] = [["HINCRBY" if verb == "INCR" else "HSET", key, "value", write.value]]
    if verb == "TOUCH" or has("UpdatedAt"):
        commands.append(["HSET", key, "updated", format_time(now)])
    if verb == "EXTEND":
        # Redis can add only to a number.
        commands.append(["HSETNX", key, "valid_until", int(now)])
        commands.append(["HINCRBY", key, "valid_until", HOUR])
    elif verb == "RENEW" or has("FutureExpiry"):
        commands.append(["HSET", key, "valid_until", format_time(now + HOUR)])
    if has("RandomIds"):
        commands.append(["HSETNX", key, "token", str(uuid.uuid4())])
    if write.expiry_seconds:
        commands.append(["EXPIRE", key, write.expiry_seconds])
    return commands


def format_time(seconds: float) -> str:
    if has("UnixTime"):
        return str(round(seconds * 1000))
    return datetime.fromtimestamp(seconds, timezone.utc).isoformat()
