"""Lets the cases of Django's `TestCase` commit, so that a fault can leave something behind.

Django surrounds each class and each case with a transaction, which it rolls back. Here, each takes
a snapshot of the tables instead, which is restored afterward.
"""

from __future__ import annotations

import os
import pickle
import sys
from collections import Counter
from pathlib import Path
from typing import Any

from django.db import connections, transaction
from django.test import TestCase

# The cases that keep rolling back.
ROLLBACKS = os.environ.get("GLOMERS_ROLLBACKS", "*").splitlines()
FOLDER = Path(os.environ["GLOMERS_DATA_DIR"])

# The columns and the rows of each table that has any.
Tables = dict[str, tuple[list[str], list[tuple[Any, ...]]]]

_case = ""


def begin_case(name: str) -> None:
    global _case
    _case = name


def _read(connection: Any) -> Tables:
    tables = {}
    with connection.cursor() as cursor:
        names = [connection.ops.quote_name(name) for name in connection.introspection.table_names(cursor)]
        cursor.execute("SELECT " + ", ".join([*(f"EXISTS (SELECT 1 FROM {name})" for name in names), "0"]))
        for name in [name for name, has_rows in zip(names, cursor.fetchone()) if has_rows]:
            cursor.execute(f"SELECT * FROM {name}")
            columns = [connection.ops.quote_name(column[0]) for column in cursor.description]
            rows = [tuple(bytes(it) if isinstance(it, memoryview) else it for it in row) for row in cursor.fetchall()]
            tables[name] = (columns, rows)
    return tables


def _restore(connection: Any, saved: Tables) -> None:
    # A fault may have broken the connection.
    if connection.connection is not None and not connection.is_usable():
        connection.close()
    present = _read(connection)

    def rows_of(tables: Tables, name: str) -> Counter[str]:
        return Counter(map(repr, tables[name][1] if name in tables else []))

    changed = [name for name in {**saved, **present} if rows_of(saved, name) != rows_of(present, name)]
    if not changed:
        return
    with connection.constraint_checks_disabled(), transaction.atomic(connection.alias), connection.cursor() as cursor:
        for name in changed:
            cursor.execute(f"DELETE FROM {name}")
            if name in saved:
                columns, rows = saved[name]
                places = ", ".join(["%s"] * len(columns))
                cursor.executemany(f"INSERT INTO {name} ({', '.join(columns)}) VALUES ({places})", rows)


class Snapshot:
    """It is kept in a file until it is restored, since a fault or a timeout may prevent that."""

    depth = 0

    def __init__(self, aliases: list[str]) -> None:
        self.file = FOLDER / f"glomers_snapshot_{Snapshot.depth}"
        if self.file.exists():
            self.restore()
        self.file.write_bytes(pickle.dumps({alias: _read(connections[alias]) for alias in aliases}))

    def restore(self) -> None:
        for alias, tables in pickle.loads(self.file.read_bytes()).items():
            _restore(connections[alias], tables)
        for file in FOLDER.glob("glomers_snapshot_*"):
            if file.name >= self.file.name:
                file.unlink()


def _install() -> None:
    enter, roll_back = TestCase._enter_atomics.__func__, TestCase._rollback_atomics.__func__

    def enter_snapshot(cls: Any) -> Any:
        aliases = cls._databases_names(include_mirrors=False)
        is_of_case = sys._getframe(1).f_code.co_name == "_fixture_setup"
        has_server = any(connections[alias].vendor != "sqlite" for alias in aliases)
        if not has_server or is_of_case and _case in ROLLBACKS:
            return enter(cls)
        snapshot = Snapshot(aliases)
        Snapshot.depth += 1
        return snapshot

    def restore_snapshot(cls: Any, entered: Any) -> None:
        if isinstance(entered, Snapshot):
            Snapshot.depth -= 1
            entered.restore()
        else:
            roll_back(cls, entered)

    TestCase._enter_atomics = classmethod(enter_snapshot)
    TestCase._rollback_atomics = classmethod(restore_snapshot)


if "*" not in ROLLBACKS:
    _install()
