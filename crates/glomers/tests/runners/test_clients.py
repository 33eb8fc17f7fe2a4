"""One case for each test client that calls its application without a socket."""

import asyncio

import httpx
from bank import pay
from flask import Flask
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route
from starlette.testclient import TestClient


def starlette_app():
    return Starlette(routes=[Route("/{word}", lambda it: Response(pay(it.path_params["word"])), methods=["POST"])])


def test_flask():
    app = Flask(__name__)
    app.post("/<word>")(pay)
    assert app.test_client().post("/flask").status_code == 200


def test_wsgi():
    app = Flask(__name__)
    app.post("/<word>")(pay)
    assert httpx.Client(transport=httpx.WSGITransport(app)).post("http://app/wsgi").status_code == 200


def test_starlette():
    assert TestClient(starlette_app()).post("/starlette").status_code == 200


def test_httpx():
    client = httpx.AsyncClient(transport=httpx.ASGITransport(starlette_app()), base_url="http://app")
    assert asyncio.run(client.post("/httpx")).status_code == 200
