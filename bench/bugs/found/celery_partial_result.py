"""A Celery 5.7.0 worker runs no more tasks if it loses its broker while it reads a large result.

    pip install 'celery[redis]==5.7.0' && python3 celery_partial_result.py

A failed task's exception and traceback reach the worker through a pipe. If they exceed the pipe's 64 KiB, as a timeout
error of redis-py can, the worker reads them in parts. A lost connection resets the event loop, which discards the first
part. The worker then reads the next four bytes as the length of a message, and waits forever for that message.

The script needs only Celery and `redis-server`, which it starts on loopback. It exits with status 1 if the worker is stuck.
"""

import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

from celery import Celery
from redis import Redis

PORT = 16379
app = Celery(broker=f"redis://127.0.0.1:{PORT}")
redis = Redis("127.0.0.1", PORT)


@app.task(name="fail")
def fail(size: int) -> None:
    redis.rpush("started", size)
    time.sleep(2)
    raise ValueError("x" * size)


def has_started(size: int) -> bool:
    """Submits a task, and waits up to 30 seconds for it to start."""
    fail.delay(size)
    return any(redis.blpop(["started"], timeout=1) for _ in range(30))


def survives(worker: subprocess.Popen[bytes], size: int) -> bool:
    if not has_started(size):
        sys.exit("the worker did not start the first task")
    # After the pause, the worker finds the result and the closed connection in one turn of its loop.
    time.sleep(1)
    worker.send_signal(signal.SIGSTOP)
    time.sleep(3)
    redis.client_kill_filter(_type="normal")
    worker.send_signal(signal.SIGCONT)
    return has_started(0)


def main() -> None:
    here = Path(__file__)
    with ExitStack() as stack:

        def start(*command: str) -> subprocess.Popen[bytes]:
            process = subprocess.Popen(command, cwd=here.parent, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
            return process

        start("redis-server", "--bind", "127.0.0.1", "--port", str(PORT), "--save", "")
        time.sleep(1)
        worker = start(sys.executable, "-m", "celery", "--app", here.stem, "worker", "--concurrency", "1")
        for size in 1_000, 100_000:
            if not survives(worker, size):
                sys.exit(f"after an exception of {size} bytes, the worker is stuck")
            print(f"after an exception of {size} bytes, the worker continues")


if __name__ == "__main__":
    main()
