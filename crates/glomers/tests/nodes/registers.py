"""Registers in a journal, with the bug that the first argument names.

registers.py BUG node       a node of lin-kv, with a thread per request. The others forward to n0.
registers.py BUG serve      a server for registers_client.c, with a pool of threads and a journal in /tmp
"""

import itertools
import json
import os
import queue
import socket
import sys
import threading
import time

BUG, MODE = sys.argv[1:]


def encode(value):
    return json.dumps(value).encode() + b"\n"


class Store:
    def __init__(self):
        self.lock, self.values = threading.Lock(), {}
        self.journal = os.open("journal", os.O_RDWR | os.O_CREAT | os.O_APPEND)
        with open("journal") as lines:
            # A torn write can leave a part of a line, or zeros.
            for line in lines.read().partition("\0")[0].split("\n")[:-1]:
                self.values.update(json.loads(line))
        # A failed sync may have left records that can be read, but are not on the disk.
        self.compact(BUG == "recovers-in-place")

    def append(self, values):
        for bug, call in [
            ("ignores-write-errors", lambda: os.write(self.journal, encode(values))),
            ("ignores-sync-errors", lambda: os.fsync(self.journal)),
        ]:
            try:
                call()
            except OSError:
                if bug != BUG:
                    raise

    def compact(self, is_in_place):
        name = "journal" if is_in_place else "journal.new"
        os.close(self.journal)
        self.journal = os.open(name, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND)
        self.append(self.values)
        os.rename(name, "journal")
        directory = os.open(".", os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)

    def apply(self, request):
        with self.lock:
            kind, key, values = request["type"], str(request.get("key")), self.values
            if kind == "list":
                return {"type": "list_ok", "keys": list(values)}
            if kind in ("read", "cas") and key not in values:
                return {"type": "error", "code": 20}
            if kind == "read":
                return {"type": "read_ok", "value": values[key]}
            if kind == "cas" and values[key] != request["from"]:
                return {"type": "error", "code": 22}
            change = {key: request.get("to", request.get("value"))}
            try:
                self.compact(BUG == "compacts-in-place") if kind == "compact" else self.append(change)
            except OSError:
                os._exit(1)
            self.values = values | change
        if BUG == "logs-unlocked":
            values = self.values
            os.write(2, b"counting a change\n")
            self.values = values | {"changes": values.get("changes", 0) + 1}
        return {"type": kind + "_ok"}


def node():
    store, waiting, cache, ids = Store(), {}, {}, itertools.count(time.time_ns() // 1000)

    def send(src, dest, body):
        os.write(1, encode({"src": src, "dest": dest, "body": body}))

    def forward(src, request):
        replies = waiting[number := next(ids)] = queue.SimpleQueue()
        send(src, "n0", request | {"msg_id": number})
        try:
            reply = cache[request["type"], request["key"]] = replies.get(timeout=0.3)
        except queue.Empty:
            reply = {"type": "error", "code": 11 if BUG == "denies-timeouts" else 13}
            if BUG == "reads-cache" and request["type"] == "read":
                return cache.get(("read", request["key"]), reply)
        return reply

    def handle(src, dest, body):
        if body["type"] == "init":
            reply = {"type": "init_ok"}
        else:
            reply = store.apply(body) if dest == "n0" else forward(dest, body)
        send(dest, src, reply | {"in_reply_to": body["msg_id"]})

    for message in map(json.loads, sys.stdin):
        if "in_reply_to" not in (body := message["body"]):
            threading.Thread(target=handle, args=(message["src"], message["dest"], body)).start()
        elif replies := waiting.pop(body["in_reply_to"], None):
            replies.put(body)


def serve():
    os.makedirs("/tmp/registers", exist_ok=True)
    os.chdir("/tmp/registers")
    store, listener = Store(), socket.create_server(("", 7000))

    def work():
        while True:
            try:
                with listener.accept()[0] as peer:
                    peer.settimeout(1)
                    if (line := peer.makefile().readline()).endswith("\n"):
                        peer.sendall(encode(store.apply(json.loads(line))))
                        peer.recv(1)
            except OSError as error:
                if BUG == "dies-of-resets" and isinstance(error, ConnectionError):
                    os._exit(1)

    for _ in range(4):
        threading.Thread(target=work).start()


{"node": node, "serve": serve}[MODE]()
