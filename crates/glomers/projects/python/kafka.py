#!/usr/bin/env python3
"""Kafka-style log: each key has one owner, and the other nodes forward requests to it."""

from collections import defaultdict

from node import Node

node = Node()
logs: defaultdict[str, list[int]] = defaultdict(list)
committed: dict[str, int] = {}


def owner(key):
    """Every node computes the same owner for a key."""
    return node.node_ids[sum(key.encode()) % len(node.node_ids)]


def by_owner(keys):
    shares = defaultdict(list)
    for key in keys:
        shares[owner(key)].append(key)
    return shares.items()


@node.on("send")
async def send(request):
    if owner(request["key"]) != node.id:
        reply = await node.rpc(owner(request["key"]), {"type": "send", "key": request["key"], "msg": request["msg"]})
        return {"offset": reply["offset"]}
    log = logs[request["key"]]
    log.append(request["msg"])
    return {"offset": len(log) - 1}


@node.on("poll")
async def poll(request):
    msgs = {}
    for name, keys in by_owner(request["offsets"]):
        offsets = {key: request["offsets"][key] for key in keys}
        if name == node.id:
            for key, first in offsets.items():
                msgs[key] = [[first + index, msg] for index, msg in enumerate(logs[key][first : first + 10])]
        else:
            msgs.update((await node.rpc(name, {"type": "poll", "offsets": offsets}))["msgs"])
    return {"msgs": msgs}


@node.on("commit_offsets")
async def commit_offsets(request):
    for name, keys in by_owner(request["offsets"]):
        offsets = {key: request["offsets"][key] for key in keys}
        if name == node.id:
            for key, offset in offsets.items():
                committed[key] = max(offset, committed.get(key, 0))
        else:
            await node.rpc(name, {"type": "commit_offsets", "offsets": offsets})


@node.on("list_committed_offsets")
async def list_committed_offsets(request):
    offsets = {}
    for name, keys in by_owner(request["keys"]):
        if name == node.id:
            offsets.update({key: committed[key] for key in keys if key in committed})
        else:
            offsets.update((await node.rpc(name, {"type": "list_committed_offsets", "keys": keys}))["offsets"])
    return {"offsets": offsets}


node.run()
