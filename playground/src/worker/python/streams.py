"""A program's standard streams."""

import io
from typing import Any


class Output(io.RawIOBase):
    """The output of a stream that has not been taken yet."""

    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor
        self.chunks: list[bytes] = []

    def writable(self) -> bool:
        return True

    def fileno(self) -> int:
        return self.descriptor

    def write(self, data: Any) -> int:
        self.chunks.append(bytes(data))
        return len(data)

    def take(self) -> bytes:
        data = b"".join(self.chunks)
        self.chunks.clear()
        return data


class Input(io.RawIOBase):
    """The unread part of stdin."""

    def __init__(self) -> None:
        self.unread = bytearray()

    def readable(self) -> bool:
        return True

    def fileno(self) -> int:
        return 0

    def has_line(self) -> bool:
        return b"\n" in self.unread

    def readinto(self, buffer: Any) -> int:
        """Returns at most one line, so that the buffered streams above hold nothing back."""
        if not self.unread:
            raise RuntimeError("this way of blocking on stdin is not supported in the playground")
        count = min(len(buffer), self.unread.find(b"\n") + 1 or len(self.unread))
        buffer[:count] = self.unread[:count]
        del self.unread[:count]
        return count
