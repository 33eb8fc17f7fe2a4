#!/usr/bin/env python3
"""A broadcast node without any library: it resends each value to its neighbors until they acknowledge it."""

import json
import sys
import threading
import time

node_id = None
neighbors = []
known = []
# For each neighbor, the values that it has not acknowledged.
unacknowledged = {}
lock = threading.Lock()


def send(dest, body):
    sys.stdout.write(json.dumps({"src": node_id, "dest": dest, "body": body}) + "\n")
    sys.stdout.flush()


def reply(request, body):
    send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})


def learn(value, source):
    if value in known:
        return
    known.append(value)
    for neighbor in neighbors:
        if neighbor != source:
            unacknowledged[neighbor].append(value)
            send(neighbor, {"type": "gossip", "value": value})


def retry():
    while True:
        time.sleep(0.5)
        with lock:
            for neighbor, values in unacknowledged.items():
                for value in values:
                    send(neighbor, {"type": "gossip", "value": value})


def handle(message):
    global node_id, neighbors
    source, body = message["src"], message["body"]
    kind = body["type"]
    if kind == "init":
        node_id = body["node_id"]
        print("node id set to", node_id, file=sys.stderr)
        reply(message, {"type": "init_ok"})
    elif kind == "topology":
        neighbors = body["topology"][node_id]
        unacknowledged.update({neighbor: [] for neighbor in neighbors})
        reply(message, {"type": "topology_ok"})
    elif kind == "broadcast":
        learn(body["message"], source)
        reply(message, {"type": "broadcast_ok"})
    elif kind == "read":
        reply(message, {"type": "read_ok", "messages": known})
    elif kind == "gossip":
        learn(body["value"], source)
        send(source, {"type": "gossip_ack", "value": body["value"]})
    elif kind == "gossip_ack" and body["value"] in unacknowledged.get(source, []):
        unacknowledged[source].remove(body["value"])


threading.Thread(target=retry, daemon=True).start()
for line in sys.stdin:
    with lock:
        handle(json.loads(line))
