"""What the designs need from a store. A record has a table, an account and a value."""

from collections.abc import Sequence
from typing import Literal, NamedTuple, Protocol

HOUR = 3600
ARCHIVED_ACCOUNTS = range(100_001, 100_501)


class Unavailable(Exception):
    """A request has failed. It may have had its effect."""


class Write(NamedTuple):
    # store.c describes the verbs.
    verb: Literal["INCR", "SET", "TOUCH", "RENEW", "EXTEND", "INSERT", "DEL"]
    table: str
    account: int
    value: int = 1
    expiry_seconds: int = 0


class Store(Protocol):
    """No method retries. Each raises `Unavailable`, and reconnects at the next call."""

    def migrate(self, tables: Sequence[str]) -> None:
        """Creates the tables and their initial records, unless they exist."""

    def get(self, table: str, account: int) -> int:
        """Returns the value of a record, or 0."""

    def peek(self, table: str) -> int:
        """Returns an account of the table, or 0."""

    def commit(self, *writes: Write) -> bool:
        """Executes all writes, or none if the first is an INSERT of a record that exists."""
