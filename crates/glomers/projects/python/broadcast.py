#!/usr/bin/env python3
"""Broadcast: each node sends its own clients' values to every peer, and retries until they are acknowledged."""

import asyncio
import sys

from node import Node, RpcError

# The batching interval. A longer interval means fewer messages and higher latency.
INTERVAL_MS = int(sys.argv[1]) if len(sys.argv) > 1 else 50

node = Node()
own: list[int] = []
known: set[int] = set()


@node.on("broadcast")
async def broadcast(request):
    own.append(request["message"])
    known.add(request["message"])
    node.show({"values": len(known)})


@node.on("read")
async def read(_request):
    return {"messages": list(known)}


@node.on("topology")
async def topology(_request):
    pass


@node.on("gossip")
async def gossip(request):
    known.update(request["values"])
    node.show({"values": len(known)})


async def gossip_loop(peer):
    acknowledged = 0
    while True:
        await asyncio.sleep(INTERVAL_MS / 1000)
        values = own[acknowledged:]
        if values:
            try:
                await node.rpc(peer, {"type": "gossip", "values": values})
                acknowledged += len(values)
            except RpcError:
                pass  # Retry in the next round.


def start():
    for peer in node.peers:
        node.spawn(gossip_loop(peer))


node.run(start)
