"""Requests that each take little CPU time, but much together."""

import json
import socket
import sys

REQUESTS = 100


def compute():
    sum(range(500_000))


def node():
    for request in map(json.loads, sys.stdin):
        compute()
        body = request["body"]
        reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        if "echo" in body:
            reply["echo"] = body["echo"]
        message = {"src": request["dest"], "dest": request["src"], "body": reply}
        print(json.dumps(message), flush=True)


def server(answers=1):
    listener = socket.create_server(("server", 7000))
    print("ready", flush=True)
    while True:
        with listener.accept()[0] as peer:
            peer.recv(1)
            for _ in range(answers):
                compute()
                peer.send(b"x")


def client():
    peers = [socket.create_connection(("server", 7000)) for _ in range(REQUESTS)]
    for peer in peers:
        peer.send(b"x")
    assert all(peer.recv(1) for peer in peers)


def endless():
    server(answers=10**9)


{"node": node, "server": server, "endless": endless, "client": client}[sys.argv[1]]()
