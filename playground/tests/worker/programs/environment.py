#!/usr/bin/env python3
"""Ids from what Glomers gives to a node in its environment."""

import json
import os
import sys

NAMES = ["GLOMERS_NODE_SEED", "GLOMERS_DATA_DIR", "ANTITHESIS_SDK_LOCAL_OUTPUT"]
given = " ".join(os.environ[name] for name in NAMES)
os.environ["GLOMERS_NODE_SEED"] = "changed, which no other node sees"
count = 0
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "generate":
        count += 1
        reply["id"] = f"{given} {count}"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
