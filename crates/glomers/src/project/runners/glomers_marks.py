"""Sends marks, and marks each call of a test client as an operation.

A mark is an exchange of HTTP that the process has with itself: the request before the call, and the
reply after it. Glomers can hold the test at either, as it does for a real server in the test.
"""

from __future__ import annotations

import asyncio
import contextvars
import functools
import sys
import threading
from collections.abc import Callable
from contextlib import closing, suppress
from socket import socket, timeout  # A mock of the network would replace the module's attribute later.
from typing import Any
from urllib.parse import quote

MAX_ERROR_BYTES = 2_000
# A mark arrives within this time, unless it is withheld.
ARRIVAL_SECONDS = 0.001

_is_marking = contextvars.ContextVar("is_marking", default=False)
_lock = threading.Lock()


def is_marking() -> bool:
    """Whether the current code runs within a mark, or in a task that was started there."""
    return _is_marking.get()


@functools.cache
def _listener() -> socket:
    """All marks share a port, since Glomers takes a call to another port for that of a mock."""
    listener = socket()
    listener.bind(("127.0.0.1", 0))
    listener.listen()
    return listener


class Mark:
    def __init__(self, method: str, path: bytes) -> None:
        self.request = f"{method} {quote(path, safe='/%')} HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n".encode()
        self.client = socket()
        with _lock:
            self.client.connect(_listener().getsockname())
            self.server, _ = _listener().accept()
        self.token = _is_marking.set(True)

    def close(self) -> None:
        # The garbage collector closes an abandoned coroutine in another context.
        with suppress(ValueError):
            _is_marking.reset(self.token)
        self.client.close()
        self.server.close()

    def begin(self) -> socket:
        """Returns the socket to wait for."""
        self.client.sendall(self.request)
        return self.server

    def end(self, status: int, error: str = "") -> socket:
        """Returns the socket to wait for."""
        body = error.encode(errors="replace")[:MAX_ERROR_BYTES]
        self.server.sendall(f"HTTP/1.1 {status} \r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        return self.client


def wait(end: socket) -> None:
    end.settimeout(None)
    end.recv(1 << 16)


async def wait_in_loop(end: socket) -> None:
    """The application's other tasks go on only if the test is held, so a mark reorders none."""
    end.settimeout(ARRIVAL_SECONDS)
    with suppress(timeout):
        end.recv(1 << 16)
        return
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        wait(end)
    else:
        end.setblocking(False)
        await loop.sock_recv(end, 1 << 16)


def _status(response: Any) -> int:
    # Werkzeug returns the body, a status such as "200 OK", and the headers.
    return int(response[1][:3] if isinstance(response, tuple) else response.status_code)


def _method_and_path(request: Any) -> tuple[str, bytes]:
    """Takes an environment of WSGI, or a request of HTTPX."""
    if isinstance(request, dict):
        return request["REQUEST_METHOD"], request["PATH_INFO"].encode("latin-1", "replace") or b"/"
    return request.method, request.url.path.encode(errors="replace")


def _of_wsgi(call: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(call)
    def marked(self: Any, request: Any, *arguments: Any, **options: Any) -> Any:
        if is_marking():
            return call(self, request, *arguments, **options)
        with closing(Mark(*_method_and_path(request))) as mark:
            wait(mark.begin())
            status = 500
            try:
                response = call(self, request, *arguments, **options)
                status = _status(response)
                return response
            finally:
                wait(mark.end(status))

    return marked


def _of_async_django(call: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(call)
    async def marked(self: Any, scope: Any) -> Any:
        if is_marking():
            return await call(self, scope)
        # This client encodes its path as WSGI does.
        with closing(Mark(scope["method"], scope["path"].encode("latin-1", "replace"))) as mark:
            await wait_in_loop(mark.begin())
            status = 500
            try:
                response = await call(self, scope)
                status = _status(response)
                return response
            finally:
                await wait_in_loop(mark.end(status))

    return marked


class _MarkedApplication:
    """An application of ASGI whose marks have the status that a client on a socket would get.

    A test client raises an error of a background task, although the response was already complete.
    """

    def __init__(self, application: Any) -> None:
        self.__wrapped__ = application

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http" or is_marking():
            await self.__wrapped__(scope, receive, send)
            return
        announced = status = 500

        async def observe(message: Any) -> None:
            nonlocal announced, status
            if message["type"] == "http.response.start":
                announced = message["status"]
            elif message["type"] == "http.response.body" and not message.get("more_body"):
                status = announced
            await send(message)

        with closing(Mark(scope["method"], scope["path"].encode(errors="replace"))) as mark:
            await wait_in_loop(mark.begin())
            try:
                await self.__wrapped__(scope, receive, observe)
            finally:
                await wait_in_loop(mark.end(status))


def _of_transport(call: Callable[..., Any]) -> Callable[..., Any]:
    """A transport of HTTPX gets each request of a chain of redirects by itself."""

    @functools.wraps(call)
    def marked(self: Any, request: Any) -> Any:
        if not isinstance(self.app, _MarkedApplication):
            self.app = _MarkedApplication(self.app)
        return call(self, request)

    return marked


_clients = [
    ("django.test.client", "ClientHandler", "__call__", _of_wsgi),
    ("django.test.client", "AsyncClientHandler", "__call__", _of_async_django),
    ("werkzeug.test", "Client", "run_wsgi_app", _of_wsgi),
    ("httpx", "WSGITransport", "handle_request", _of_wsgi),
    ("starlette.testclient", "_TestClientTransport", "handle_request", _of_transport),
    ("httpx", "ASGITransport", "handle_async_request", _of_transport),
]


def patch_clients() -> None:
    """Adds marks to the clients that have been imported since the last call."""
    for entry in list(_clients):
        module, name, method, mark = entry
        client = getattr(sys.modules.get(module), name, None)
        if client is not None:
            setattr(client, method, mark(getattr(client, method)))
            _clients.remove(entry)
