#!/usr/bin/env python3
"""A single node with four worker threads. Correct unless BUG is set:

relock  g-counter: get() and put() each take the lock, but nothing holds it across both
log     unique-ids: no lock, and a log line between the read and the write
"""
import contextlib
import json
import os
import queue
import sys
import threading
from typing import Any

BUG = os.environ.get("BUG")
lock, output = threading.RLock(), threading.Lock()
whole_request = contextlib.nullcontext() if BUG else lock
requests: queue.SimpleQueue[dict[str, Any]] = queue.SimpleQueue()
state = {"total": 0, "next": 0}


def get() -> int:
    with lock:
        return state["total"]


def put(total: int) -> None:
    with lock:
        state["total"] = total


def handle(body: dict[str, Any]) -> dict[str, Any]:
    if body["type"] == "add":
        put(get() + body["delta"])
    elif body["type"] == "read":
        return {"value": get()}
    elif body["type"] == "generate":
        number = state["next"]
        sys.stderr.write(f"issuing {number}\n")
        state["next"] = number + 1
        return {"id": number}
    return {}


def work() -> None:
    while True:
        message = requests.get()
        body = message["body"]
        with whole_request:
            reply = handle(body)
        reply.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
        line = json.dumps({"src": message["dest"], "dest": message["src"], "body": reply})
        with output:
            print(line, flush=True)


for _ in range(4):
    threading.Thread(target=work, daemon=True).start()
for received in sys.stdin:
    requests.put(json.loads(received))
