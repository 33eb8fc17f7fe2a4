"""A set on the hosts db-1 to db-3, of which any two can serve.

quorum_set.py TRAIT serve HOST       a server. TRAIT is what db-3 does after a restart.
quorum_set.py TIMEOUT client HOST    its client for g-set, which gives up after TIMEOUT seconds

COPIES is the size of a quorum. AFTER_RESTART is a trait of each restarted host, and WITHOUT_QUORUM one of each host
that has once missed a quorum.
"""

import json
import os
import random
import socket
import sys
import threading
import time

OPTION, MODE, HOST = sys.argv[1:]
PEERS = [host for host in ("db-1", "db-2", "db-3") if host != HOST]


def ask(host, request, timeout):
    try:
        with socket.create_connection((host, 7000), timeout) as link:
            link.sendall(json.dumps(request).encode() + b"\n")
            return json.loads(link.makefile().readline())
    except (OSError, ValueError) as error:
        return {"type": "error", "code": 13, "text": str(error)}


class Server:
    def __init__(self):
        self.has_restarted = os.path.exists("log")
        self.trait = os.environ.get("AFTER_RESTART", OPTION if HOST == "db-3" else None) if self.has_restarted else None
        if self.trait in ("never-listens", "listens-late"):
            print("waiting for the lock", flush=True)
            time.sleep(40 if self.trait == "listens-late" else 1e6)
        if self.trait == "awaits-lease" and time.time() < os.path.getmtime("log") + 40:
            sys.exit("the lease has not expired")
        self.started, self.stalled_until = time.monotonic(), 0
        self.log = os.open("log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
        self.elements = set(map(int, os.read(self.log, 1 << 20).split()))

    def merge(self, elements):
        new = set(elements) - self.elements
        os.write(self.log, b"".join(b"%d\n" % element for element in new))
        self.elements |= new
        return {"type": "merge", "value": list(self.elements)}

    def answer(self, request):
        now = time.monotonic()
        if request["type"] == "stall":
            self.stalled_until = now + 25
        if self.trait in ("hangs", f"hangs-on-{request['type']}") or now < self.stalled_until:
            return None
        if self.trait == "drops-out" or self.trait == "catches-up-slowly" and now < self.started + 60:
            return {"type": "error"} if request["type"] == "merge" else ask(random.choice(PEERS), request, 0.6)
        if self.trait == "never-catches-up":
            return {"type": "error", "code": 11, "text": "catching up"}
        if request["type"] == "merge":
            return self.merge(request["value"])
        if self.trait == "reads-stale" and request["type"] == "read" and now < self.started + 80:
            return {"type": "read_ok", "value": []}
        if self.trait == "refuses":
            return {"type": "error", "code": 13, "text": "ask the leader"}
        if self.trait in ("read-only", "refuses-late") and request["type"] == "add":
            time.sleep(6 if self.trait == "refuses-late" else 0)
            return {"type": "error", "code": 11, "text": "read-only"}

        own = self.merge([request["element"]] if request["type"] == "add" else [])
        missing = int(os.environ.get("COPIES", "2")) - 1
        for peer in PEERS:
            if (reply := ask(peer, own, 0.2))["type"] == "merge":
                self.merge(reply["value"])
                missing -= 1
            if missing == 0:
                return {"type": "add_ok"} if request["type"] == "add" else reply | {"type": "read_ok"}
        self.trait = os.environ.get("WITHOUT_QUORUM", self.trait)
        return {"type": "error", "code": 13, "text": "no quorum"}

    def handle(self, link):
        with link:
            try:
                if reply := self.answer(json.loads(link.makefile().readline())):
                    link.sendall(json.dumps(reply).encode() + b"\n")
                else:
                    link.recv(1)
            except (OSError, ValueError):
                pass


def serve():
    server, listener = Server(), socket.create_server(("", 7000))
    if server.trait == "stalls-all":
        server.answer({"type": "stall"})
        for peer in PEERS:
            ask(peer, {"type": "stall"}, 0.2)
    while True:
        threading.Thread(target=server.handle, args=[listener.accept()[0]], daemon=True).start()


def relay(message):
    request = message["body"]
    reply = {"type": "init_ok"} if request["type"] == "init" else ask(HOST, request, float(OPTION))
    body = reply | {"in_reply_to": request["msg_id"]}
    os.write(1, json.dumps({"src": message["dest"], "dest": message["src"], "body": body}).encode() + b"\n")


if MODE == "serve":
    serve()
for line in sys.stdin:
    threading.Thread(target=relay, args=[json.loads(line)], daemon=True).start()
