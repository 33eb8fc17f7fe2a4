import asyncio
import os
from contextlib import contextmanager

from driver import send


@contextmanager
def audited():
    yield
    send("PING")


class Account:
    @audited()
    def transfer(self):
        if "ATOMIC" in os.environ:
            return send("MSET from 1 to 1")
        send("DECR from")
        return send("INCR to")


async def register():
    await asyncio.sleep(0)
    send("EXISTS user")
