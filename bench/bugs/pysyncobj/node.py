#!/usr/bin/env python3
"""A lin-kv node on PySyncObj, with a journal, a dump file and sometimes small sizes. Reads go through the log."""

import functools
import json
import logging
import os
import random
import sys
import threading
import traceback
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "release"))
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated

Body = dict[str, Any]

PORT = 4321
TEMPORARILY_UNAVAILABLE, CRASH, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 11, 13, 20, 22
# These are reported before a command is in any log. After the others, another leader may still commit it.
REJECTED = (FAIL_REASON.QUEUE_FULL, FAIL_REASON.MISSING_LEADER, FAIL_REASON.NOT_LEADER)
# Only a cluster file has the key `vary`, so each start of a node chooses for itself.
SMALL_SIZES = {"logCompactionMinEntries": 50, "logCompactionBatchSize": 256, "appendEntriesBatchSizeBytes": 1024}
SMALL_SHARE = 1 / 3


class Registers(SyncObj):
    def __init__(self, name: str, names: list[str]) -> None:
        sizes = SMALL_SIZES if random.Random(os.environ["GLOMERS_NODE_SEED"]).random() < SMALL_SHARE else {}
        print(f"sizes: {sizes or 'the defaults'}", file=sys.stderr)
        # A dump has only the attributes that are set after the constructor of the library, so `tick` starts later.
        settings = SyncObjConf(journalFile="journal", fullDumpFile="dump", autoTick=False, **sizes)
        super().__init__(f"{name}:{PORT}", [f"{other}:{PORT}" for other in names if other != name], settings)
        self.values: dict[int, int] = {}

    @replicated
    def execute(self, operation: Body) -> Body:
        kind, key = operation["type"], operation["key"]
        if kind == "write":
            self.values[key] = operation["value"]
        elif key not in self.values:
            return {"type": "error", "code": KEY_DOES_NOT_EXIST}
        elif kind == "read":
            return {"type": "read_ok", "value": self.values[key]}
        elif self.values[key] == operation["from"]:
            self.values[key] = operation["to"]
        else:
            return {"type": "error", "code": PRECONDITION_FAILED}
        return {"type": f"{kind}_ok"}


def tick(registers: Registers) -> None:
    """Drives the library. Unlike its own thread, which dies or continues, this one makes an exception a crash."""
    try:
        while True:
            registers.doTick(registers._getConf().autoTickPeriod)
    except Exception:
        traceback.print_exc()
        os._exit(1)


def reply(request: Body, body: Body, reason: int = FAIL_REASON.SUCCESS) -> None:
    if reason != FAIL_REASON.SUCCESS:
        code = TEMPORARILY_UNAVAILABLE if reason in REJECTED else CRASH
        body = {"type": "error", "code": code, "text": f"FAIL_REASON {reason}"}
    body = {**body, "in_reply_to": request["body"]["msg_id"]}
    os.write(1, json.dumps({"src": request["dest"], "dest": request["src"], "body": body}).encode() + b"\n")


def main() -> None:
    logging.basicConfig(level=logging.INFO)
    init = json.loads(sys.stdin.readline())
    start = "restarted" if os.path.exists("journal") else "started"
    registers = Registers(init["body"]["node_id"], init["body"]["node_ids"])
    # Older releases have `_getTerm` and `_getConf`, but not the public properties.
    print(f"{start} in term {registers._getTerm()}", file=sys.stderr)
    threading.Thread(target=tick, args=[registers], daemon=True).start()
    reply(init, {"type": "init_ok"})
    for line in sys.stdin:
        request = json.loads(line)
        registers.execute(request["body"], callback=functools.partial(reply, request))


main()
