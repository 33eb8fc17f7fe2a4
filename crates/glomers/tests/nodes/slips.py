#!/usr/bin/env python3
"""An echo node. Its argument selects a common mistake, or an unusual behavior that is allowed."""

import json
import os
import sys
import threading

slip = sys.argv[1] if len(sys.argv) > 1 else None
me = None
if slip == "greets-as-the-sdk-does":
    print(f'Assertion output will be sent to: "{os.path.abspath("sdk.jsonl")}"\n')
if slip == "dies-beside-a-timer":
    threading.Thread(target=lambda: threading.Event().wait(1000)).start()
if slip == "keeps-a-log-at-home":
    log = open(os.path.expanduser("~/echo.log"), "a+", encoding="utf-8")  # noqa: SIM115 (it stays open, as a log does)
    log.seek(0)
    first = log.readline()


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if request["type"] == "init":
        me = request["node_id"]
    elif slip == "dies-beside-a-timer":
        reply["echo"] = request["ehco"]
    elif slip == "asks-a-service-that-is-not-there":
        send(me, "Seq_KV", {"type": "read", "key": "x", "msg_id": request["msg_id"]})
    elif slip == "numbers-its-messages":
        send(7, message["src"], reply)
    elif slip == "leaves-out-a-code" and request["msg_id"] % 2 == 0:
        reply.update(type="error", text="try again")
    else:
        reply["echo"] = request["echo"]
        if slip == "keeps-a-log-at-home":
            reply["echo"] = first or request["echo"]
            print(request["echo"], file=log, flush=True)
    send(me, message["src"], reply)
