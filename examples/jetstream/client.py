"""A g-set client for NATS JetStream: the set is a replicated stream, with one message per element."""

import asyncio
import sys

import nats
from glomers_client import Body, serve


class Client:
    def __init__(self) -> None:
        self.run = asyncio.new_event_loop().run_until_complete
        self.connection = self.run(nats.connect(sys.argv[1], allow_reconnect=False, max_reconnect_attempts=1))
        self.stream = self.connection.jetstream(timeout=1)
        self.run(self.stream.add_stream(name="set", subjects=["set"], num_replicas=int(sys.argv[2])))

    def close(self) -> None:
        self.run(self.connection.close())

    def add(self, op: Body) -> None:
        self.run(self.stream.publish("set", str(op["element"]).encode()))

    def read(self, op: Body) -> Body:
        return {"value": sorted(self.run(self.elements()))}

    async def elements(self) -> set[int]:
        state = (await self.stream.stream_info("set")).state
        numbers = range(state.first_seq, state.first_seq + state.messages)
        messages = await asyncio.gather(*(self.stream.get_msg("set", number) for number in numbers))
        return {int(message.data) for message in messages if message.data}


serve(Client)
