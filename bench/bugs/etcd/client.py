"""A lin-kv client for etcd. It also asserts that all members give each revision to the same change."""

import base64
import http.client
import json
import os
import sys
from typing import Any

from glomers_client import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Failed, serve

ASSERTIONS = os.open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def encode(value: Any) -> str:
    return base64.b64encode(json.dumps(value).encode()).decode()


def assert_change(revision: str, key: int, value: int | None) -> None:
    same = {"message": "a revision has one change", "key": int(revision), "value": [key, value]}
    os.write(ASSERTIONS, json.dumps({"glomers_same": same}).encode() + b"\n")


class Client(http.client.HTTPConnection):
    def __init__(self) -> None:
        super().__init__(sys.argv[1], 2379, timeout=4)
        self.connect()

    def call(self, path: str, **request: Any) -> Any:
        self.request("POST", f"/v3/{path}", json.dumps(request).encode())
        response = self.getresponse()
        content = json.load(response)
        if response.status != 200:
            raise RuntimeError(content)
        return content

    def read(self, op: Body) -> Body:
        for pair in self.call("kv/range", key=encode(op["key"])).get("kvs", []):
            value = json.loads(base64.b64decode(pair["value"]))
            assert_change(pair["mod_revision"], op["key"], value)
            return {"value": value}
        raise Failed(KEY_DOES_NOT_EXIST)

    def write(self, op: Body) -> None:
        response = self.call("kv/put", key=encode(op["key"]), value=encode(op["value"]))
        assert_change(response["header"]["revision"], op["key"], op["value"])

    def delete(self, op: Body) -> None:
        response = self.call("kv/deleterange", key=encode(op["key"]))
        if int(response.get("deleted", 0)):
            assert_change(response["header"]["revision"], op["key"], None)

    def cas(self, op: Body) -> None:
        key = encode(op["key"])
        response = self.call(
            "kv/txn",
            compare=[{"key": key, "target": "VALUE", "value": encode(op["from"])}],
            success=[{"request_put": {"key": key, "value": encode(op["to"])}}],
            failure=[{"request_range": {"key": key}}],
        )
        if not response.get("succeeded"):
            exists = response["responses"][0]["response_range"].get("kvs")
            raise Failed(PRECONDITION_FAILED if exists else KEY_DOES_NOT_EXIST)
        assert_change(response["header"]["revision"], op["key"], op["to"])


serve(Client)
