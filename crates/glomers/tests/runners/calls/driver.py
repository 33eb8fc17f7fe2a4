import socket


def send(command):
    with socket.create_connection(("localhost", 6379)) as connection:
        connection.sendall(f"{command}\r\n".encode())
        return connection.recv(99)
