"""An RQ worker with queues of two priorities, and its test. Every acknowledged job must finish or fail."""

import sys
import time
from pathlib import Path

from redis import Redis, RedisError
from rq import Queue, Worker
from rq.job import Job

ACKNOWLEDGED = Path("acknowledged")

redis = Redis("redis")
queues = [Queue(name, connection=redis) for name in ("high", "low")]


def work() -> None:
    Worker(queues, connection=redis).work()


def submit() -> None:
    with ACKNOWLEDGED.open("a", buffering=1) as acknowledged:
        for number in range(4):
            try:
                print(queues[number % 2].enqueue("math.factorial", number, result_ttl=-1).id, file=acknowledged)
            except RedisError as error:
                print(error)
            time.sleep(1)


def check() -> None:
    jobs = [Job.fetch(name, connection=redis) for name in ACKNOWLEDGED.read_text().split()]
    # A worker looks for abandoned jobs only every ten minutes.
    for _ in range(60):
        jobs = [job for job in jobs if not (job.is_finished or job.is_failed)]
        if not jobs:
            return
        time.sleep(60)
    waiting = [name for queue in queues for name in queue.job_ids]
    assert all(job.id in waiting for job in jobs if job.is_queued), "a queued job is in no queue"
    raise AssertionError("an acknowledged job never ends")


{"work": work, "submit": submit, "check": check}[sys.argv[1]]()
