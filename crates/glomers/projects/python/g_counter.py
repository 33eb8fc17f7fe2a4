#!/usr/bin/env python3
"""Grow-only counter: each node stores its own subtotal in seq-kv under its ID, so nodes never write the same key."""

from itertools import count

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Node, RpcError

node = Node()
fences = count(1)


async def subtotal_of(name):
    try:
        return (await node.rpc("seq-kv", {"type": "read", "key": name}))["value"]
    except RpcError as error:
        if error.code != KEY_DOES_NOT_EXIST:
            raise
        return 0


@node.on("add")
async def add(request):
    # Use compare-and-set, because a plain write that timed out could arrive late and overwrite a newer subtotal.
    while True:
        subtotal = await subtotal_of(node.id)
        change = {"key": node.id, "from": subtotal, "to": subtotal + request["delta"], "create_if_not_exists": True}
        try:
            await node.rpc("seq-kv", {"type": "cas", **change})
            return
        except RpcError as error:
            # After a timeout the add may have taken effect, so retrying could count it twice.
            if error.code != PRECONDITION_FAILED:
                raise


@node.on("read")
async def read(_request):
    # Reads from seq-kv may be stale, but are never older than this node's last change.
    # Writing a new value first therefore makes the following reads current.
    await node.rpc("seq-kv", {"type": "write", "key": f"fence of {node.id}", "value": next(fences)})
    return {"value": sum([await subtotal_of(name) for name in node.node_ids])}


node.run()
