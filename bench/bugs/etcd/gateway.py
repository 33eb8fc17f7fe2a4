"""A connection to the JSON gateway of an etcd member."""

import http.client
import json
from typing import Any


class Gateway(http.client.HTTPConnection):
    def __init__(self, host: str) -> None:
        super().__init__(host, 2379, timeout=4)
        self.connect()

    def call(self, path: str, **request: Any) -> Any:
        self.request("POST", f"/v3/{path}", json.dumps(request).encode())
        response = self.getresponse()
        content = json.load(response)
        if response.status != 200:
            raise RuntimeError(content.get("message", content))
        return content
