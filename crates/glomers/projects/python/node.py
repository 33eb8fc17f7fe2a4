"""A small library for the protocol: JSON lines on stdin and stdout, handlers, and requests to nodes and services."""

import asyncio
import json
import math
import os
import sys
import traceback
from collections.abc import Collection, Mapping

TIMEOUT, NOT_SUPPORTED, TEMPORARILY_UNAVAILABLE, CRASH = 0, 10, 11, 13
KEY_DOES_NOT_EXIST, PRECONDITION_FAILED = 20, 22


class RpcError(Exception):
    """An error reply. https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md lists the codes."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code, self.text = code, text


def _displayable(value: object) -> object:
    """Converts the values that JSON lacks: a set becomes a sorted list, and an unknown object its text."""
    if value is None or isinstance(value, (str, int)) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if isinstance(value, Mapping):
        return {str(key): _displayable(item) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):
        value = sorted(value, key=None if all(isinstance(item, int) for item in value) else str)
    return [_displayable(item) for item in value] if isinstance(value, Collection) else str(value)


class Node:
    def __init__(self):
        self.id, self.node_ids, self.peers = None, [], []
        self._handlers, self._replies, self._tasks, self._last_id = {}, {}, set(), 0
        directory = os.environ.get("GLOMERS_DATA_DIR")
        self._records = os.path.join(directory, "records.jsonl") if directory else None
        self._reports, self._reported, self._files = os.environ.get("ANTITHESIS_SDK_LOCAL_OUTPUT"), {}, {}

    def on(self, request_type):
        """Registers the handler for a message type. Its return value becomes the body of the reply."""

        def register(handler):
            self._handlers[request_type] = handler
            return handler

        return register

    async def rpc(self, dest, body, timeout=1):
        """Sends a request and returns its reply. Raises RpcError on an error reply, or after `timeout` seconds."""
        self._last_id += 1
        msg_id, reply = self._last_id, asyncio.get_running_loop().create_future()
        self._replies[msg_id] = reply
        try:
            self._send(dest, {**body, "msg_id": msg_id})
            answer = await asyncio.wait_for(reply, timeout)
        except asyncio.TimeoutError:
            raise RpcError(TIMEOUT, f"{dest} did not answer {body['type']} within {timeout} s") from None
        finally:
            del self._replies[msg_id]
        if answer["type"] == "error":
            raise RpcError(answer["code"], answer.get("text", ""))
        return answer

    def spawn(self, coroutine):
        """Runs a coroutine in the background."""
        task = asyncio.ensure_future(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def show(self, state):
        """Publishes the node's state, such as {"term": 3}, for the report's cluster view. Replaces the previous state."""
        try:
            self._report("glomers_state", _displayable(state))
        except Exception as error:
            print(f"cannot show the state: {error!r}", file=sys.stderr)

    def assert_same(self, key, value, message):
        """Makes the run invalid if any node, in any of its starts, reports another value for this key and message."""
        self._report("glomers_same", {"message": message, "key": key, "value": value})

    def save(self, record):
        """Appends a record to the node's file, and returns once it is on disk. Under Maelstrom, nothing is stored."""
        try:
            if self._records:
                os.fsync(self._append(self._records, json.dumps(record)))
        except OSError as error:  # A node that can't keep its promises must stop.
            print(error, file=sys.stderr, flush=True)
            os._exit(1)

    def load(self):
        """Returns the records that were saved before the restart, oldest first. Call it once, at startup."""
        # A reply to a request from before the restart may still arrive, and must not match a new request.
        self._last_id = int.from_bytes(os.urandom(6), "big")
        if not (self._records and os.path.exists(self._records)):
            return []
        with open(self._records, "rb") as file:
            data = file.read()
        # A power failure can leave an incomplete last line, and zeros in place of unsynced data.
        end = data.partition(b"\0")[0].rfind(b"\n") + 1
        if end < len(data):
            os.truncate(self._records, end)
        return [json.loads(line) for line in data[:end].splitlines()]

    def run(self, start=lambda: None):
        """Handles messages until stdin closes. Calls `start` once the node knows its ID and its peers."""
        asyncio.run(self._serve(start))

    async def _serve(self, start):
        stdin = asyncio.StreamReader(limit=1 << 24)
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(stdin), sys.stdin)
        while line := await stdin.readline():
            message = json.loads(line)
            src, body = message["src"], message["body"]
            if body["type"] == "init":
                self.id, self.node_ids = body["node_id"], body["node_ids"]
                self.peers = [node_id for node_id in self.node_ids if node_id != self.id]
                start()
                self._send(src, {"type": "init_ok", "in_reply_to": body["msg_id"]})
            elif "in_reply_to" in body:
                reply = self._replies.get(body["in_reply_to"])
                if reply and not reply.done():
                    reply.set_result(body)
            else:
                self.spawn(self._handle(src, body))

    async def _handle(self, src, body):
        try:
            if body["type"] not in self._handlers:
                text = f"{self.id} has no handler for `{body['type']}`"
                print(text, file=sys.stderr)
                raise RpcError(NOT_SUPPORTED, text)
            reply = self._handlers[body["type"]](body)
            if asyncio.iscoroutine(reply):
                reply = await reply
            if "msg_id" not in body:
                return None  # A one-way message gets no reply.
            # This raises an exception if the reply is not valid JSON, for example if it contains a set.
            return self._send(src, {"type": body["type"] + "_ok", **(reply or {}), "in_reply_to": body["msg_id"]})
        except RpcError as error:
            code, text = error.code, error.text
        except Exception as error:
            print(f"{body}:\n{traceback.format_exc()}", file=sys.stderr)
            code, text = CRASH, repr(error)
        if "msg_id" in body:
            self._send(src, {"type": "error", "code": code, "text": text, "in_reply_to": body["msg_id"]})

    def _report(self, kind, content):
        """Appends a line to the file that Glomers reads, unless it repeats the last one. Maelstrom has no such file."""
        if not self._reports:
            return
        line = json.dumps({kind: content}, separators=(",", ":"))
        if line != self._reported.get(kind):
            self._reported[kind] = line
            self._append(self._reports, line)

    def _append(self, path, line):
        """Appends a line to a file, which stays open. Returns the file's descriptor."""
        if path not in self._files:
            self._files[path] = open(path, "ab")  # noqa: SIM115
        file = self._files[path]
        file.write(line.encode() + b"\n")
        file.flush()
        return file.fileno()

    def _send(self, dest, body):
        print(json.dumps({"src": self.id, "dest": dest, "body": body}), flush=True)
