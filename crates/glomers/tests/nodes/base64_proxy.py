#!/usr/bin/env python3
"""Runs the node in its arguments, and encodes the payload of each message between nodes in base64."""

import base64
import json
import subprocess
import sys
import threading
from collections.abc import Callable, Iterable
from typing import IO, Any

HEADER = ("type", "msg_id", "in_reply_to")
Body = dict[str, Any]


def encode(payload: Body) -> Body:
    return {"data": base64.b64encode(json.dumps(payload).encode()).decode()}


def decode(payload: Body) -> Body:
    return json.loads(base64.b64decode(payload["data"]))


def copy(lines: Iterable[str], output: IO[str], convert: Callable[[Body], Body]) -> None:
    for line in lines:
        message = json.loads(line)
        if message["src"].startswith("n") and message["dest"].startswith("n"):
            body = message["body"]
            header = {key: body.pop(key) for key in HEADER if key in body}
            message["body"] = header | convert(body)
        print(json.dumps(message), file=output, flush=True)


node = subprocess.Popen([sys.executable, *sys.argv[1:]], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
assert node.stdin and node.stdout
threading.Thread(target=copy, args=(node.stdout, sys.stdout, encode), daemon=True).start()
copy(sys.stdin, node.stdin, decode)
