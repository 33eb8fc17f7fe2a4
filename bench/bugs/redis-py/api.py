"""Replies to a line with a user's name with that user's profile, through redis-py's asyncio client."""

import asyncio
import sys

from redis import RedisError
from redis.asyncio import Redis

DEADLINE = 5

redis = Redis(host="redis")


async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        if user := (await reader.readline()).strip():
            profile = await asyncio.wait_for(redis.get(user), DEADLINE)
            writer.write(f"{profile!r}\n".encode())
    except asyncio.TimeoutError:
        print("canceled the request at its deadline", file=sys.stderr)
    except (RedisError, OSError) as error:
        print(repr(error), file=sys.stderr)
    finally:
        writer.close()


async def main() -> None:
    await (await asyncio.start_server(handle, "0.0.0.0", 8000)).serve_forever()


asyncio.run(main())
