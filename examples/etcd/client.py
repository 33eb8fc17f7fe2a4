"""A lin-kv client for etcd's JSON gateway. With --serializable, a member answers reads without asking the leader."""

import base64
import http.client
import json
import sys
from typing import Any

from glomers_client import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Body, Failed, serve


def encode(value: Any) -> str:
    return base64.b64encode(json.dumps(value).encode()).decode()


class Client(http.client.HTTPConnection):
    def __init__(self) -> None:
        super().__init__(sys.argv[1], 2379, timeout=0.9)
        self.connect()

    def call(self, method: str, **request: Any) -> Any:
        self.request("POST", f"/v3/kv/{method}", json.dumps(request))
        response = self.getresponse()
        content = json.load(response)
        if response.status != http.client.OK:
            raise RuntimeError(content["message"])
        return content

    def read(self, op: Body) -> Body:
        response = self.call("range", key=encode(op["key"]), serializable="--serializable" in sys.argv)
        if "kvs" not in response:
            raise Failed(KEY_DOES_NOT_EXIST)
        return {"value": json.loads(base64.b64decode(response["kvs"][0]["value"]))}

    def write(self, op: Body) -> None:
        self.call("put", key=encode(op["key"]), value=encode(op["value"]))

    def cas(self, op: Body) -> None:
        compare = {"key": encode(op["key"]), "target": "VALUE", "value": encode(op["from"])}
        put = {"request_put": {"key": encode(op["key"]), "value": encode(op["to"])}}
        if not self.call("txn", compare=[compare], success=[put]).get("succeeded"):
            raise Failed(PRECONDITION_FAILED)


serve(Client)
