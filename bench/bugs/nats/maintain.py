"""`maintain.py HOST create` creates the stream, and `maintain.py HOST step-down` makes it elect another leader."""

import asyncio
import json
import sys

import nats


async def main(host: str, command: str) -> None:
    connection = await nats.connect(host, allow_reconnect=False, max_reconnect_attempts=1)
    if command == "step-down":
        response = await connection.request("$JS.API.STREAM.LEADER.STEPDOWN.registers", timeout=3)
        sys.exit(json.loads(response.data).get("error"))
    # The servers first have to elect a leader and find each other.
    while True:
        try:
            await connection.jetstream(timeout=2).add_stream(name="registers", subjects=["key.*"], num_replicas=3)
            return
        except nats.errors.Error:
            await asyncio.sleep(0.5)


asyncio.run(main(*sys.argv[1:]))
