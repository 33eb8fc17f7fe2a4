"""Marks each call of a test client as an operation.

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
from contextlib import closing
from socket import socket  # A mock of the network would replace the module's attribute later.
from typing import Any
from urllib.parse import quote, urlsplit

Describe = Callable[[Any], tuple[str, str]]

_is_marking = contextvars.ContextVar("is_marking", default=False)
_lock = threading.Lock()


@functools.cache
def _listener() -> socket:
    """All marks share a port, since Glomers takes a call to another port for that of a mock."""
    listener = socket()
    listener.bind(("127.0.0.1", 0))
    listener.listen()
    return listener


class Mark:
    def __init__(self, method: str, path: str) -> None:
        self.request = f"{method} {quote(path, safe='/%')} HTTP/1.1\r\nGlomers-Mark: 1\r\n\r\n".encode()
        self.client = socket()
        with _lock:
            self.client.connect(_listener().getsockname())
            self.server, _ = _listener().accept()
        self.token = _is_marking.set(True)

    def close(self) -> None:
        _is_marking.reset(self.token)
        self.client.close()
        self.server.close()

    def begin(self) -> socket:
        """Returns the socket to wait for."""
        self.client.sendall(self.request)
        return self.server

    def end(self, status: int) -> socket:
        """Returns the socket to wait for."""
        self.server.sendall(f"HTTP/1.1 {status} \r\nContent-Length: 0\r\n\r\n".encode())
        return self.client


def _wait(end: socket) -> None:
    end.settimeout(None)
    end.recv(1 << 16)


async def _wait_in_loop(end: socket) -> None:
    """The application's other tasks must go on while the test is held."""
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:
        _wait(end)
    else:
        end.setblocking(False)
        await loop.sock_recv(end, 1 << 16)


def _status(response: Any) -> int:
    # Werkzeug returns the body, a status such as "200 OK", and the headers.
    return int(response[1][:3] if isinstance(response, tuple) else response.status_code)


def _marked(call: Callable[..., Any], describe: Describe) -> Callable[..., Any]:
    @functools.wraps(call)
    def marked(self: Any, request: Any, *arguments: Any, **options: Any) -> Any:
        if _is_marking.get():
            return call(self, request, *arguments, **options)
        with closing(Mark(*describe(request))) as mark:
            _wait(mark.begin())
            status = 500
            try:
                response = call(self, request, *arguments, **options)
                status = _status(response)
                return response
            finally:
                _wait(mark.end(status))

    return marked


def _marked_async(call: Callable[..., Any], describe: Describe) -> Callable[..., Any]:
    @functools.wraps(call)
    async def marked(self: Any, request: Any) -> Any:
        if _is_marking.get():
            return await call(self, request)
        with closing(Mark(*describe(request))) as mark:
            await _wait_in_loop(mark.begin())
            status = 500
            try:
                response = await call(self, request)
                status = _status(response)
                return response
            finally:
                await _wait_in_loop(mark.end(status))

    return marked


def _of_environ(environ: Any) -> tuple[str, str]:
    return environ["REQUEST_METHOD"], environ["PATH_INFO"] or "/"


def _of_scope(scope: Any) -> tuple[str, str]:
    return scope["method"], scope["path"]


def _of_request(request: Any) -> tuple[str, str]:
    return request.method, urlsplit(str(request.url)).path or "/"


_clients = [
    ("django.test.client", "ClientHandler", "__call__", _marked, _of_environ),
    ("django.test.client", "AsyncClientHandler", "__call__", _marked_async, _of_scope),
    ("werkzeug.test", "Client", "run_wsgi_app", _marked, _of_environ),
    ("starlette.testclient", "TestClient", "send", _marked, _of_request),
    ("httpx", "ASGITransport", "handle_async_request", _marked_async, _of_request),
]


def patch_clients() -> None:
    """Adds marks to the clients that have been imported since the last call."""
    for entry in list(_clients):
        module, name, method, mark, describe = entry
        client = getattr(sys.modules.get(module), name, None)
        if client is not None:
            setattr(client, method, mark(getattr(client, method), describe))
            _clients.remove(entry)
