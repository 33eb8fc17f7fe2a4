"""A test client hides where a response ends: it follows redirects, and raises the errors of later tasks."""

from bank import send
from starlette.applications import Starlette
from starlette.background import BackgroundTask
from starlette.responses import RedirectResponse, Response
from starlette.routing import Route
from starlette.testclient import TestClient


def order(_):
    send("SET ordered 1\r\n")
    return RedirectResponse("/receipt", 303)


def receipt(_):
    send("SET seen 1\r\n")
    return Response()


def later(_):
    return Response(background=BackgroundTask(send, "SET saved 1\r\n"))


routes = [Route(f"/{it.__name__}", it, methods=["GET", "POST"]) for it in (order, receipt, later)]
client = TestClient(Starlette(routes=routes))


def test_redirect():
    assert client.post("/order").status_code == 200


def test_background():
    assert client.post("/later").status_code == 200
