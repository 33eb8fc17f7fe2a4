"""A Celery 5.7.0 worker runs no more tasks if it loses its broker while it reads a large result.

    pip install 'celery[redis]==5.7.0' && python3 celery_partial_result.py

A failed task's exception and traceback reach the worker through a pipe. If they exceed the pipe's
64 KiB, as a timeout error of redis-py can, the worker reads them in parts. A lost connection resets
the event loop, which discards the first part. The worker then reads the next four bytes as the
length of a message, and waits forever for that message.

The script orders these events by pausing the worker and its child process. Two controls have the
same pauses: one with a small exception, and one without the lost connection.

It needs Linux, Celery and `redis-server`, which it starts on loopback. It exits with status 1 if
the worker is stuck, 0 if the worker continues, and 2 if a control or another step fails.
"""

import fcntl
import os
import signal
import subprocess
import sys
import termios
import time
import traceback
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from subprocess import DEVNULL

from celery import Celery
from redis import Redis, RedisError

PORT, TIMEOUT = 16379, 30
SMALL, LARGE = 1_000, 100_000
app = Celery(broker=f"redis://127.0.0.1:{PORT}")
redis = Redis("127.0.0.1", PORT, decode_responses=True)


@app.task(name="fail")
def fail(size: int) -> None:
    redis.set("child", os.getpid())
    wait_for("the signal to fail", lambda: redis.delete("proceed"))
    raise ValueError("x" * size)


@app.task(name="probe")
def probe() -> None:
    redis.set("probed", 1)


def happens(condition: Callable[[], object]) -> bool:
    deadline = time.monotonic() + TIMEOUT
    while time.monotonic() < deadline:
        with suppress(RedisError):
            if condition():
                return True
        time.sleep(0.02)
    return False


def wait_for(event: str, condition: Callable[[], object]) -> None:
    if not happens(condition):
        raise TimeoutError(f"waited {TIMEOUT} seconds for {event}")


def submit(task: str, *arguments: int) -> None:
    # A pooled connection would be closed together with the worker's.
    with app.connection_for_write() as connection:
        app.send_task(task, arguments, connection=connection)


def is_consuming() -> bool:
    return any(client["cmd"] == "brpop" for client in redis.client_list())


def pause(pid: int) -> None:
    os.kill(pid, signal.SIGSTOP)
    wait_for("a pause", lambda: "(stopped)" in Path(f"/proc/{pid}/status").read_text())


def unread_bytes(pid: int) -> int:
    """The number of bytes in the fullest pipe of a process."""
    counts = [0]
    for path in Path(f"/proc/{pid}/fd").iterdir():
        if path.is_fifo():
            pipe = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
            count = fcntl.ioctl(pipe, termios.FIONREAD, bytes(4))
            os.close(pipe)
            counts.append(int.from_bytes(count, sys.byteorder))
    return max(counts)


def survives(worker: int, size: int, disconnect: bool) -> bool:
    submit("fail", size)
    wait_for("the task to start", lambda: redis.exists("child"))
    child = int(str(redis.getdel("child")))
    # An unacknowledged task would run again after the lost connection.
    wait_for("the acknowledgment", lambda: not redis.exists("unacked"))

    # The processes take turns, so that the child can't refill the pipe while the worker reads.
    pause(worker)
    redis.set("proceed", 1)
    wait_for("the child to write", lambda: unread_bytes(child) >= SMALL)
    pause(child)
    os.kill(worker, signal.SIGCONT)
    wait_for("the worker to read", lambda: unread_bytes(child) == 0)
    if disconnect:
        redis.client_kill_filter(_type="normal")
        wait_for("the worker to reconnect", is_consuming)
    os.kill(child, signal.SIGCONT)

    submit("probe")
    continues = happens(lambda: redis.delete("probed"))
    connection, outcome = "lost" if disconnect else "kept", "continues" if continues else "is stuck"
    print(f"exception of {size} bytes, connection {connection}: the worker {outcome}")
    return continues


def main() -> int:
    here = Path(__file__)
    with ExitStack() as stack:

        def start(*command: str) -> int:
            process = subprocess.Popen(
                command, cwd=here.parent, stdin=DEVNULL, stdout=DEVNULL, stderr=DEVNULL,
                start_new_session=True,
            )
            stack.callback(process.wait)
            stack.callback(os.killpg, process.pid, signal.SIGKILL)
            return process.pid

        server = start("redis-server", "--bind", "127.0.0.1", "--port", str(PORT), "--save", "")
        wait_for(f"a new Redis on port {PORT}", lambda: redis.info()["process_id"] == server)
        celery = sys.executable, "-m", "celery", "--app", here.stem
        worker = start(*celery, "worker", "--concurrency", "1")
        wait_for("the worker to start", is_consuming)
        if survives(worker, SMALL, disconnect=True) and survives(worker, LARGE, disconnect=False):
            return 0 if survives(worker, LARGE, disconnect=True) else 1
        return 2


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Exception:
        traceback.print_exc()
        sys.exit(2)
