"""`maintain.py HOST COMMAND` does what etcdctl does for `compact`, `defrag` and `move-leader`."""

import json
import socket
import sys


def call(host: str, path: str, **request: str) -> str:
    """Uses a plain socket, because importing `http.client` takes longer than the command."""
    body = json.dumps(request)
    with socket.create_connection((host, 2379), timeout=5) as connection:
        connection.sendall(f"POST /v3/{path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        head, _, response = connection.makefile(newline="").read().partition("\r\n\r\n")
    if not head.startswith("HTTP/1.0 200"):
        sys.exit(response or "no response")
    return response


host, command = sys.argv[1:]
status = json.loads(call(host, "maintenance/status"))
if command == "compact":
    call(host, "kv/compaction", revision=status["header"]["revision"])
elif command == "defragment":
    call(host, "maintenance/defragment")
else:
    # Only the leader accepts this request. It hands over to the next member of the list.
    members = json.loads(call(host, "cluster/member/list"))["members"]
    index = [member["ID"] for member in members].index(status["leader"])
    call(members[index]["name"], "maintenance/transfer-leadership", targetID=members[(index + 1) % len(members)]["ID"])
