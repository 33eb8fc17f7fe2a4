"""A Celery application with the default settings, and its test. After the faults, the worker must take a new task.

By default, Celery may lose a task that a worker has begun, so the test does not ask for the earlier ones.
"""

import sys
import time

from celery import Celery
from kombu.exceptions import OperationalError
from redis import Redis, RedisError

app = Celery(broker="redis://redis")


@app.task(name="report")
def report(name: str) -> None:
    with Redis("redis") as reports:
        reports.set(name, "done")


def submit() -> None:
    for number in range(4):
        try:
            report.delay(f"report-{number}")
        except (OperationalError, RedisError) as error:
            print(error)
        time.sleep(1)


def check() -> None:
    for _ in range(30):
        report.delay("final")
        time.sleep(10)
        if Redis("redis").exists("final"):
            return
    raise AssertionError("the worker takes no new task")


if __name__ == "__main__":
    {"submit": submit, "check": check}[sys.argv[1]]()
