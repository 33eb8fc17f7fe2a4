"""`maintain.py HOST create` creates the stream, and `maintain.py HOST step-down` makes it elect another leader."""

import json
import socket
import sys
import time

STREAM = {"name": "registers", "subjects": ["key.*"], "num_replicas": 3}


def request(host: str, subject: str, body: str = "") -> object:
    """Returns the error, if any. Uses a plain socket, because importing the driver takes longer than the command."""
    try:
        with socket.create_connection((host, 4222), timeout=3) as connection:
            inbox = f"_INBOX.{time.time_ns()}"
            lines = ["CONNECT {}", f"SUB {inbox} 1", f"PUB $JS.API.{subject} {inbox} {len(body)}", body, ""]
            connection.sendall("\r\n".join(lines).encode())
            for line in (replies := connection.makefile()):
                if line.startswith("MSG"):
                    return json.loads(replies.readline()).get("error")
    except OSError as error:
        return error
    return "the server closed the connection"


host, command = sys.argv[1:]
if command == "create":
    # The servers first have to find each other, and elect a leader.
    while error := request(host, "STREAM.CREATE.registers", json.dumps(STREAM)):
        print(error)
        time.sleep(0.5)
elif error := request(host, "STREAM.LEADER.STEPDOWN.registers"):
    sys.exit(str(error))
