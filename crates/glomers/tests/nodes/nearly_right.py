#!/usr/bin/env python3
"""Nodes that are nearly right. The first argument names the mistake; with `repaired` after it, the node is correct."""
import asyncio
import json
import random
import sys

MISTAKE, IS_WRONG = sys.argv[1], "repaired" not in sys.argv[2:]
TEMPORARILY_UNAVAILABLE, TIMEOUT, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 11, 0, 20, 22


class RpcError(Exception):
    def __init__(self, code, text=""):
        super().__init__(text)
        self.code, self.text = code, text


me, nodes, replies, last_id, tasks = "", [], {}, 0, set()


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


async def rpc(dest, body, timeout=0.5):
    global last_id
    last_id += 1
    msg_id, reply = last_id, asyncio.get_running_loop().create_future()
    replies[msg_id] = reply
    send(dest, {**body, "msg_id": msg_id})
    try:
        answer = await asyncio.wait_for(reply, timeout)
    except asyncio.TimeoutError:
        raise RpcError(TIMEOUT, f"{dest} did not answer") from None
    finally:
        del replies[msg_id]
    if answer["type"] == "error":
        raise RpcError(answer["code"], answer.get("text", ""))
    return answer


class SharedVariable:
    """echo: the request is in a variable that all handlers share."""

    request = None

    async def echo(self, body):
        self.request = body
        await asyncio.sleep(random.random() / 1000)
        return {"echo": (self.request if IS_WRONG else body)["echo"]}


class ForgottenCounter:
    """unique-ids: a counter that starts over when the node restarts."""

    count = 0
    prefix = "" if IS_WRONG else f"{random.getrandbits(64):x}-"

    async def generate(self, _):
        self.count += 1
        return {"id": f"{me}-{self.prefix}{self.count}"}


class MaximumOfParts:
    """pn-counter: the nodes' subtotals are merged by their maximum, although they can shrink."""

    def __init__(self):
        self.parts = {}

    def start(self):
        self.parts = {node: [0, 0] for node in nodes}
        tasks.add(asyncio.ensure_future(self.gossip()))

    async def gossip(self):
        while True:
            await asyncio.sleep(0.2)
            parts = {node: sum(part) for node, part in self.parts.items()} if IS_WRONG else self.parts
            for node in nodes:
                if node != me:
                    send(node, {"type": "merge", "parts": parts})

    async def add(self, body):
        self.parts[me][0 if IS_WRONG or body["delta"] > 0 else 1] += body["delta"]

    async def read(self, _):
        return {"value": sum(map(sum, self.parts.values()))}

    async def merge(self, body):
        for node, part in body["parts"].items():
            if IS_WRONG:
                self.parts[node][0] = max(self.parts[node][0], part)
            else:
                self.parts[node] = [max(self.parts[node][0], part[0]), min(self.parts[node][1], part[1])]


class SplitCas:
    """lin-kv: a compare-and-set that reads, compares and writes."""

    async def read(self, body):
        return {"value": (await rpc("lin-kv", {"type": "read", "key": body["key"]}))["value"]}

    async def write(self, body):
        await rpc("lin-kv", {"type": "write", "key": body["key"], "value": body["value"]})

    async def cas(self, body):
        if not IS_WRONG:
            await rpc("lin-kv", {name: body[name] for name in ("type", "key", "from", "to")})
        elif (await self.read(body))["value"] != body["from"]:
            raise RpcError(PRECONDITION_FAILED)
        else:
            await self.write({"key": body["key"], "value": body["to"]})


class DeniedWrite:
    """lin-kv: the first node has the data. The others report a definite failure if a forwarded request times out."""

    def __init__(self):
        self.data = {}

    async def forward(self, body):
        try:
            return {"value": (await rpc(nodes[0], body)).get("value")}
        except RpcError as error:
            if IS_WRONG and error.code == TIMEOUT:
                raise RpcError(TEMPORARILY_UNAVAILABLE, "no leader") from None
            raise

    async def read(self, body):
        if me != nodes[0]:
            return await self.forward(body)
        if body["key"] not in self.data:
            raise RpcError(KEY_DOES_NOT_EXIST)
        return {"value": self.data[body["key"]]}

    async def write(self, body):
        if me != nodes[0]:
            await self.forward(body)
        else:
            self.data[body["key"]] = body["value"]

    async def cas(self, body):
        if me != nodes[0]:
            await self.forward(body)
        elif (await self.read(body))["value"] != body["from"]:
            raise RpcError(PRECONDITION_FAILED)
        else:
            self.data[body["key"]] = body["to"]


class GossipsOnce:
    """broadcast: each value is sent to the other nodes once, and never retried."""

    def __init__(self):
        self.values = set()

    async def topology(self, _):
        pass

    async def broadcast(self, body):
        self.values.add(body["message"])
        for node in nodes:
            if node != me:
                tasks.add(asyncio.ensure_future(self.deliver(node, body["message"])))

    async def deliver(self, node, value):
        while True:
            try:
                await rpc(node, {"type": "gossip", "values": [value]})
                return
            except RpcError:
                if IS_WRONG:
                    return

    async def gossip(self, body):
        self.values.update(body["values"])

    async def read(self, _):
        return {"messages": sorted(self.values)}


NODES = {
    "gossips-once": GossipsOnce,
    "shared-variable": SharedVariable,
    "forgotten-counter": ForgottenCounter,
    "maximum-of-parts": MaximumOfParts,
    "split-cas": SplitCas,
    "denied-write": DeniedWrite,
}


async def answer(node, src, body):
    try:
        reply = {"type": body["type"] + "_ok", **(await getattr(node, body["type"])(body) or {})}
    except RpcError as error:
        reply = {"type": "error", "code": error.code, "text": error.text}
    if "msg_id" in body:
        send(src, {**reply, "in_reply_to": body["msg_id"]})


async def main():
    global me, nodes
    node, stdin = NODES[MISTAKE](), asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(stdin), sys.stdin)
    while line := await stdin.readline():
        message = json.loads(line)
        src, body = message["src"], message["body"]
        if body["type"] == "init":
            me, nodes = body["node_id"], body["node_ids"]
            getattr(node, "start", lambda: None)()
            send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
        elif "in_reply_to" in body:
            if (reply := replies.get(body["in_reply_to"])) and not reply.done():
                reply.set_result(body)
        else:
            task = asyncio.ensure_future(answer(node, src, body))
            tasks.add(task)
            task.add_done_callback(tasks.discard)


asyncio.run(main())
