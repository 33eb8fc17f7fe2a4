"""The shop's API and worker for a real store. The suite and the provider remain those in C."""

import itertools
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from socketserver import TCPServer

from designs import BACKOFF_SECONDS, DESIGNS, Request, read_count, retry_increment
from options import OPERATIONS, ROLE, STORE, has
from store import Store, Unavailable, Write

POLL_INTERVAL_SECONDS = 0.7
POLLS_PER_HEARTBEAT = 6

ROUTES = {operation: DESIGNS[design] for operation, design in OPERATIONS.items()}
if has("BackgroundJobs"):
    ROUTES["signups"] = DESIGNS["Outbox"]


def open_store() -> Store:
    # Only one of the two drivers may be installed.
    if STORE == "Redis":
        from redis_store import RedisStore

        return RedisStore()
    from postgresql_store import PostgreSqlStore

    return PostgreSqlStore()


def tables() -> list[str]:
    optional = {"SharedTable": "events", "AccessLog": "accesses", "Heartbeat": "heartbeats"}
    names = ["prices", "users", *(table for variation, table in optional.items() if has(variation))]
    for operation, design in ROUTES.items():
        names += [operation + suffix for suffix in ("", "_items", *design.suffixes)]
    return names


def handle(request: Request) -> int:
    if has("LastSeen"):
        with suppress(Unavailable):
            request.store.commit(Write("TOUCH", "users", 1))
    if has("AccessLog"):
        with suppress(Unavailable):
            retry_increment(request._replace(operation="accesses"))

    design = ROUTES.get(request.operation)
    if design is None:
        return read_count(request)
    if not request.key:
        return design.read(request)
    design.handle(request)
    return 0


def run_api(store: Store) -> None:
    class Handler(BaseHTTPRequestHandler):
        # This version answers `Expect: 100-continue`.
        protocol_version = "HTTP/1.1"
        timeout = 1

        def do_POST(self) -> None:
            length = int(self.headers.get("Content-Length", 0))
            if len(self.rfile.read(length)) == length:
                self.do_GET()

        def do_GET(self) -> None:
            _, operation, account = self.path.split("/")
            request = Request(store, operation, int(account), int(self.headers["Idempotency-Key"]))
            try:
                status, body = 200, str(handle(request))
            except Unavailable:
                status, body = 503, "-1"
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(body.encode())

    while True:
        with suppress(Unavailable):
            store.migrate(tables())
            break
        time.sleep(BACKOFF_SECONDS)

    TCPServer.allow_reuse_address = True
    with TCPServer(("0.0.0.0", 7000), Handler) as server:
        print("listening", flush=True)
        while True:
            server.handle_request()


def run_worker(store: Store) -> None:
    last_polls = dict.fromkeys(ROUTES, time.monotonic())
    for polls in itertools.count():
        if has("Heartbeat") and polls % POLLS_PER_HEARTBEAT == 0:
            with suppress(Unavailable):
                retry_increment(Request(store, "heartbeats", 1))
        for operation, design in ROUTES.items():
            is_due = time.monotonic() >= last_polls[operation] + design.poll_interval_seconds
            if design.work and is_due:
                last_polls[operation] = time.monotonic()
                with suppress(Unavailable):
                    while account := store.peek(f"{operation}_jobs"):
                        design.work(Request(store, operation, account))
        time.sleep(POLL_INTERVAL_SECONDS)


if ROLE == "api":
    run_api(open_store())
else:
    run_worker(open_store())
