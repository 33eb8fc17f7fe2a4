#!/usr/bin/env python3
"""The counter: each node keeps its own part in seq-kv, under its name, so that no two ever write the same key."""

from itertools import count

from node import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Node, RpcError

node = Node()
fences = count(1)


async def part_of(name):
    try:
        return (await node.rpc("seq-kv", {"type": "read", "key": name}))["value"]
    except RpcError as error:
        if error.code != KEY_DOES_NOT_EXIST:
            raise
        return 0


@node.on("add")
async def add(request):
    # A plain write that timed out could arrive later and replace a newer part. A compare-and-set can't.
    while True:
        part = await part_of(node.id)
        change = {"key": node.id, "from": part, "to": part + request["delta"], "create_if_not_exists": True}
        try:
            await node.rpc("seq-kv", {"type": "cas", **change})
            return
        except RpcError as error:
            # After a timeout the addition may have been made, so it must not be repeated.
            if error.code != PRECONDITION_FAILED:
                raise


@node.on("read")
async def read(_request):
    # A sequentially consistent store may answer from the past, but not from before what this node last did there.
    # A write of something new happens now, so the reads after it are of now, too.
    await node.rpc("seq-kv", {"type": "write", "key": f"fence of {node.id}", "value": next(fences)})
    return {"value": sum([await part_of(name) for name in node.node_ids])}


node.run()
