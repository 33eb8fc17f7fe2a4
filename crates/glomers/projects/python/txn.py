#!/usr/bin/env python3
"""Transactions: a node executes each transaction atomically, and replicates its writes in one message."""

import asyncio

from node import Node, RpcError

INTERVAL_MS = 50

node = Node()
# The timestamp and value of the last write to each key.
registers: dict = {}
latest = 0
# The writes of this node's own transactions, in order.
own: list = []


def apply(timestamp, written):
    """Merges a transaction's writes. For each key, the higher timestamp wins."""
    global latest
    latest = max(latest, timestamp[0])
    for key, value in written:
        if key not in registers or registers[key][0] < timestamp:
            registers[key] = (timestamp, value)


@node.on("txn")
async def txn(request):
    # This handler never awaits, so transactions cannot interleave.
    done, written = [], {}
    for function, key, value in request["txn"]:
        if function == "w":
            written[key] = value
        else:
            value = written[key] if key in written else registers.get(key, (None, None))[1]
        done.append([function, key, value])
    if written:
        # A Lamport timestamp: a counter above all that this node has seen, and its ID to break ties.
        writes = [[latest + 1, node.id], list(written.items())]
        apply(*writes)
        own.append(writes)
    return {"txn": done}


@node.on("replicate")
async def replicate(request):
    for timestamp, written in request["writes"]:
        apply(timestamp, written)


async def replicate_loop(peer):
    acknowledged = 0
    while True:
        await asyncio.sleep(INTERVAL_MS / 1000)
        writes = own[acknowledged:]
        if writes:
            try:
                await node.rpc(peer, {"type": "replicate", "writes": writes})
                acknowledged += len(writes)
            except RpcError:
                pass  # Retry in the next round.


def start():
    for peer in node.peers:
        node.spawn(replicate_loop(peer))


node.run(start)
