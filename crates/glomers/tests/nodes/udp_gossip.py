"""A server for the client in set_server.c. It sends its elements to one peer by UDP.

udp_gossip.py once PEER            sends each element when a client adds it
udp_gossip.py anti-entropy PEER    also sends all elements every 200 ms
"""

import select
import socket
import sys
import time

mode, peer = sys.argv[1], (sys.argv[2], 7946)
elements: set[bytes] = set()
gossip = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
gossip.bind((socket.gethostname(), 7946))
listener = socket.create_server((socket.gethostname(), 7000))
next_round = time.monotonic()

while True:
    readable = select.select([gossip, listener], [], [], 0.1)[0]
    if gossip in readable:
        elements.update(gossip.recv(65535).split())
    if listener in readable:
        with listener.accept()[0] as client, client.makefile("rb") as request:
            added = request.readline().split()[1:]
            elements.update(added)
            for element in added:
                gossip.sendto(element, peer)
            client.sendall(b",".join(sorted(elements)) + b"\n")
    if mode == "anti-entropy" and time.monotonic() >= next_round:
        next_round = time.monotonic() + 0.2
        gossip.sendto(b" ".join(sorted(elements)), peer)
