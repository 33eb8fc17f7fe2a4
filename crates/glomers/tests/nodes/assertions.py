#!/usr/bin/env python3
"""Unique ids from a counter. Its assertions are lines in a file, which any language can write.

With the argument "wrap" the counter starts over after three ids.
"""

import json
import os
import sys

node_id = None
counter = 0
said = set()


def assertion(kind, message, condition, hit=True, **details):
    """Reports a condition to Glomers, once when it is true and once when it is false."""
    path = os.environ.get("ANTITHESIS_SDK_LOCAL_OUTPUT")
    if not path or (message, condition, hit) in said:
        return
    said.add((message, condition, hit))
    caller = sys._getframe(1)
    line = {
        "hit": hit,
        "must_hit": True,
        "assert_type": kind.lower() if kind != "Reachable" else "reachability",
        "display_type": kind,
        "message": message,
        "condition": condition,
        "id": message,
        "location": {"function": caller.f_code.co_name, "file": "assertions.py", "begin_line": caller.f_lineno},
        "details": details,
    }
    with open(path, "a") as output:
        output.write(json.dumps({"antithesis_assert": line}) + "\n")


def generate():
    global counter
    last = counter
    counter += 1
    if counter == 1000:
        assertion("Reachable", "a node gives out a thousand ids", True)
    if sys.argv[1:] == ["wrap"]:
        counter %= 3
    assertion("Always", "the counter grows", counter > last, counter=counter, last=last)
    return f"{node_id}-{counter}"


# An assertion that is never reached reports nothing, so it is declared in advance.
assertion("Reachable", "a node gives out a thousand ids", False, hit=False)
for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    if request["type"] == "init":
        node_id = request["node_id"]
        body = {"type": "init_ok"}
    else:
        body = {"type": "generate_ok", "id": generate()}
    body["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": node_id, "dest": message["src"], "body": body}), flush=True)
