"""Users take turns asking for their profiles, until six requests are answered. A request may fail."""

import itertools
import socket
import time


def fetch(user: str) -> str | None:
    try:
        with socket.create_connection(("api", 8000), timeout=10) as connection:
            connection.sendall(f"{user}\n".encode())
            line = connection.makefile().readline()
    except OSError as error:
        print(error)
        return None
    return line if line.endswith("\n") else None


answered = 0
for user in itertools.cycle(["ada", "bob", "eve"]):
    if profile := fetch(user):
        assert "profile-" in profile, "received no profile"
        assert f"profile-{user}" in profile, "received the profile of another user"
        answered += 1
    if answered == 6:
        break
    time.sleep(0.1 if profile else 1)
