#!/usr/bin/env python3
"""A set that survives a kill: each value is synced before it is acknowledged. With `careless` it is written but not synced."""

import json
import os
import sys

path = os.path.join(os.environ["GLOMERS_DATA_DIR"], "elements")
elements = []
if os.path.exists(path):
    with open(path) as file:
        # A kill may leave a line unfinished, or zeros in its place. That value was never acknowledged.
        elements = [json.loads(line) for line in file if line.endswith("\n") and "\0" not in line]
with open(path, "w") as file:
    file.writelines(json.dumps(element) + "\n" for element in elements)

with open(path, "a") as file:
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        if body["type"] == "add":
            elements.append(body["element"])
            file.write(json.dumps(body["element"]) + "\n")
            file.flush()
            if "careless" not in sys.argv:
                os.fsync(file.fileno())
        elif body["type"] == "read":
            reply["value"] = elements
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
