"""Each design of an operation, as design.rs describes it and service.c implements it."""

import random
import time
from collections.abc import Callable
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from typing import NamedTuple

from options import OPERATIONS, has
from store import Store, Unavailable, Write

DRIVER_RETRIES = 2
BACKOFF_SECONDS = 0.1
EXPIRY_SECONDS = 5
RECONCILE_INTERVAL_SECONDS = 45
DEFAULT_PRICE = 9


class Request(NamedTuple):
    store: Store
    operation: str
    account: int
    # The idempotency key of a write. It is 0 for a read.
    key: int = 0

    @property
    def table(self) -> str:
        return "events" if has("SharedTable") and self.operation in OPERATIONS else self.operation

    @property
    def increment(self) -> Write:
        return Write("INCR", self.table, self.account)

    @property
    def add_item(self) -> Write:
        return Write("INCR", f"{self.operation}_items", self.account)

    @property
    def add_job(self) -> Write:
        return Write("SET", f"{self.operation}_jobs", self.account)


def deletion(write: Write) -> Write:
    return Write("DEL", write.table, write.account)


def commit_with_retries(store: Store, write: Write) -> None:
    for _ in range(DRIVER_RETRIES):
        with suppress(Unavailable):
            store.commit(write)
            return
    store.commit(write)


def write_atomically(request: Request) -> None:
    request.store.commit(request.add_item, request.increment)


def write_in_steps(request: Request) -> None:
    request.store.commit(request.add_item)
    request.store.commit(Write("SET", f"{request.operation}_history", request.account))
    request.store.commit(request.increment)


def write_with_key(request: Request) -> None:
    key = Write("INSERT", f"{request.operation}_keys", request.account)
    request.store.commit(key, request.increment)


def retry_increment(request: Request) -> None:
    commit_with_retries(request.store, request.increment)


def retry_set(request: Request) -> None:
    commit_with_retries(request.store, Write("SET", request.table, request.account))


def retry_touch(request: Request) -> None:
    commit_with_retries(request.store, Write("TOUCH", request.table, request.account))


def retry_renewal(request: Request) -> None:
    commit_with_retries(request.store, Write("RENEW", request.table, request.account))


def retry_extension(request: Request) -> None:
    commit_with_retries(request.store, Write("EXTEND", request.table, request.account))


def retry_expiring_increment(request: Request) -> None:
    commit_with_retries(request.store, request.increment._replace(expiry_seconds=EXPIRY_SECONDS))


def retry_transaction(request: Request) -> None:
    try:
        write_atomically(request)
    except Unavailable:
        time.sleep(BACKOFF_SECONDS)
        write_atomically(request)


def swallow_error(request: Request) -> None:
    with suppress(Unavailable):
        retry_set(request)


def write_price_or_default(request: Request) -> None:
    try:
        price = request.store.get("prices", 1)
    except Unavailable:
        price = DEFAULT_PRICE
    request.store.commit(Write("SET", request.table, request.account, price))


def write_price_or_fail(request: Request) -> None:
    price = request.store.get("prices", 1)
    request.store.commit(Write("SET", request.table, request.account, price))


def call_provider(request: Request) -> int:
    method, path = "POST" if request.key else "GET", f"/{request.operation}/{request.account}"
    try:
        with closing(HTTPConnection("provider", 7000, timeout=1)) as connection:
            # The provider expects the key in the first header.
            connection.putrequest(method, path, skip_host=True, skip_accept_encoding=True)
            connection.putheader("Idempotency-Key", str(request.key))
            connection.putheader("Host", "provider")
            connection.endheaders()
            return int(connection.getresponse().read())
    except (OSError, HTTPException) as error:
        raise Unavailable from error


def charge_with_new_keys(request: Request) -> None:
    try:
        call_provider(request)
    except Unavailable:
        call_provider(request._replace(key=random.randrange(1, 2**32)))


def charge_with_one_key(request: Request) -> None:
    try:
        call_provider(request)
    except Unavailable:
        call_provider(request)


def write_or_compensate(request: Request) -> None:
    try:
        request.store.commit(request.add_item)
        request.store.commit(request.increment)
    except Unavailable:
        # The failed write may have been committed too.
        undo = [deletion(request.increment), deletion(request.add_item)]
        while undo:
            try:
                request.store.commit(undo[0])
                undo.pop(0)
            except Unavailable:
                time.sleep(BACKOFF_SECONDS)
        raise


def write_with_lock(request: Request) -> None:
    lock = Write("INSERT", f"{request.operation}_locks", request.account, 1, EXPIRY_SECONDS)
    if not request.store.commit(lock):
        raise Unavailable
    try:
        request.store.commit(request.increment)
    finally:
        with suppress(Unavailable):
            request.store.commit(deletion(lock))


def enqueue(request: Request) -> None:
    request.store.commit(request.add_job)


def write_to_outbox(request: Request) -> None:
    request.store.commit(request.add_item, request.add_job)


def write_with_note(request: Request) -> None:
    enqueue(request)
    write_with_key(request)
    with suppress(Unavailable):
        request.store.commit(deletion(request.add_job))


def work_at_most_once(job: Request) -> None:
    job.store.commit(deletion(job.add_job))
    job.store.commit(job.increment)


def work_at_least_once(job: Request) -> None:
    job.store.commit(job.increment)
    job.store.commit(deletion(job.add_job))


def work_exactly_once(job: Request) -> None:
    write_with_key(job)
    job.store.commit(deletion(job.add_job))


def read_count(request: Request) -> int:
    return request.store.get(request.table, request.account)


class Design(NamedTuple):
    handle: Callable[[Request], None]
    # The suffixes of its tables, besides `_items`.
    suffixes: tuple[str, ...] = ()
    work: Callable[[Request], None] | None = None
    # The worker leaves at least this time between its polls.
    poll_interval_seconds: int = 0
    read: Callable[[Request], int] = read_count


DESIGNS = {
    "NoTransaction": Design(write_in_steps, ("_history",)),
    "DriverRetry": Design(retry_increment),
    "ApplicationRetry": Design(retry_transaction),
    "SwallowedError": Design(swallow_error),
    "RepeatedJob": Design(enqueue, ("_jobs",), work_at_least_once),
    "LostJob": Design(enqueue, ("_jobs",), work_at_most_once),
    "ExpiringCount": Design(retry_expiring_increment),
    "ClientRetry": Design(write_atomically),
    "SwallowedRead": Design(write_price_or_default),
    "DoubleCharge": Design(charge_with_new_keys, read=call_provider),
    "ExtendedTwice": Design(retry_extension),
    "Transaction": Design(write_atomically),
    "IdempotentRetry": Design(retry_set),
    "TimestampRetry": Design(retry_touch),
    "Outbox": Design(write_to_outbox, ("_jobs", "_keys"), work_exactly_once),
    "Compensation": Design(write_or_compensate),
    "Lock": Design(write_with_lock, ("_locks",)),
    "IdempotencyKey": Design(write_with_key, ("_keys",)),
    "CheckedRead": Design(write_price_or_fail),
    "KeyedCharge": Design(charge_with_one_key, read=call_provider),
    "Renewal": Design(retry_renewal),
    "Reconciler": Design(
        write_with_note, ("_jobs", "_keys"), work_exactly_once, RECONCILE_INTERVAL_SECONDS
    ),
}
