#!/usr/bin/env python3
"""Unique IDs: the node's ID and a counter, which need no coordination."""

from itertools import count

from node import Node

node = Node()
numbers = count(1)


@node.on("generate")
async def generate(_request):
    return {"id": f"{node.id}-{next(numbers)}"}


node.run()
