import json
import os
import socket
import sys
import threading
from typing import Any


def execute(request: dict[str, Any]) -> dict[str, Any]:
    if request["type"] == "init":
        return {"type": "init_ok"}
    try:
        server = socket.create_connection((sys.argv[1], 7000), timeout=1)
    except OSError as error:
        # Nothing was sent, so the operation has definitely failed.
        return {"type": "error", "code": 11, "text": str(error)}
    try:
        with server:
            line = f"add {request['element']}\n" if request["type"] == "add" else "read\n"
            server.sendall(line.encode())
            response = json.loads(server.makefile().readline())
    except (OSError, ValueError) as error:
        # The server may have executed the request, so the outcome is unknown.
        return {"type": "error", "code": 13, "text": str(error)}
    return {"type": "add_ok"} if request["type"] == "add" else {"type": "read_ok", "value": response}


def handle(message: dict[str, Any]) -> None:
    body = {**execute(message["body"]), "in_reply_to": message["body"]["msg_id"]}
    reply = {"src": message["dest"], "dest": message["src"], "body": body}
    os.write(1, json.dumps(reply).encode() + b"\n")


for text in sys.stdin:
    threading.Thread(target=handle, args=[json.loads(text)]).start()
