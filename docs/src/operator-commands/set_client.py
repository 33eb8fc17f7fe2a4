"""A g-set client for one Redis server. It handles one request at a time."""

import json
import socket
import sys


def call(command):
    """Returns the reply to a command: an integer, or a list of integers."""
    with socket.create_connection(("redis", 6379), timeout=1) as link, link.makefile() as lines:
        link.sendall(f"{command}\r\n".encode())
        head = lines.readline()
        if head.startswith("*"):
            # Each member has two lines: its length, and its text.
            body = [lines.readline() for _ in range(2 * int(head[1:]))]
            if all(line.endswith("\n") for line in body):
                return [int(member) for member in body[1::2]]
        elif head.startswith(":"):
            return int(head[1:])
        raise OSError(f"an error or an incomplete reply: {head!r}")


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok"}
    try:
        if request["type"] == "add":
            call(f"SADD set {request['element']}")
        elif request["type"] == "read":
            reply["value"] = call("SMEMBERS set")
    except (OSError, ValueError) as error:
        # Error 13 means that the request may have taken effect.
        reply = {"type": "error", "code": 13, "text": str(error)}
    reply["in_reply_to"] = request["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
