"""Asks for profiles, and retries each request until it is answered."""

import socket
import time


def fetch(user: str) -> str:
    while True:
        try:
            with socket.create_connection(("api", 8000), timeout=10) as connection:
                connection.sendall(f"{user}\n".encode())
                if (line := connection.makefile().readline()).endswith("\n"):
                    return line
        except OSError as error:
            print(error)
        time.sleep(1)


for user in ["ada", "bob", "eve"] * 2:
    profile = fetch(user)
    assert "profile-" in profile, "received no profile"
    assert f"profile-{user}" in profile, "received the profile of another user"
    time.sleep(0.1)
