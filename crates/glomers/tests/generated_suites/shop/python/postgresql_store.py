"""The store on PostgreSQL, with one SQL table per table. Its records never expire."""

from collections.abc import Sequence
from typing import Any

import psycopg2
from options import has
from store import ARCHIVED_ACCOUNTS, Unavailable, Write

ANNOUNCE = """CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql
    AS $$ BEGIN RAISE NOTICE 'committing'; RETURN NULL; END $$"""


class PostgreSqlStore:
    def __init__(self) -> None:
        self.connection: Any = None

    def migrate(self, tables: Sequence[str]) -> None:
        if self.execute("SELECT to_regclass('prices')").fetchone()[0]:
            return
        statements = [ANNOUNCE, *(definition(table) for table in tables)]
        for table in ["prices", "users"]:
            statements.append(f"INSERT INTO {table} (account, value, updated) VALUES (1, 1, now())")
        if has("LargeData"):
            accounts = f"generate_series({ARCHIVED_ACCOUNTS[0]}, {ARCHIVED_ACCOUNTS[-1]})"
            statements.append(f"INSERT INTO orders (account, value) SELECT {accounts}, 1")
        self.execute(";".join(statements))

    def get(self, table: str, account: int) -> int:
        row = self.execute(f"SELECT value FROM {table} WHERE account = {account}").fetchone()
        return int(row[0]) if row else 0

    def peek(self, table: str) -> int:
        row = self.execute(f"SELECT account FROM {table} LIMIT 1").fetchone()
        return int(row[0]) if row else 0

    def commit(self, *writes: Write) -> bool:
        if len(writes) == 1 and not has("Savepoints"):
            return self.apply(writes[0])
        self.execute("BEGIN")
        if has("Savepoints"):
            self.execute("SAVEPOINT s1")
        for write in writes:
            if not self.apply(write):
                self.execute("ROLLBACK")
                return False
        if has("Savepoints"):
            self.execute("RELEASE SAVEPOINT s1")
        self.execute("COMMIT")
        return True

    def apply(self, write: Write) -> bool:
        changed = self.execute(statement(write)).rowcount
        return bool(changed) or write.verb != "INSERT"

    def execute(self, sql: str) -> Any:
        try:
            self.connection = self.connection or connect()
            cursor = self.connection.cursor()
            cursor.execute(sql)
            return cursor
        except (psycopg2.OperationalError, psycopg2.InterfaceError) as error:
            self.connection = None
            raise Unavailable from error


def connect() -> Any:
    connection = psycopg2.connect(
        "postgresql://app@db/app",
        sslmode="require" if has("Tls") else "disable",
        gssencmode="disable",
        options=f"--synchronous_commit={'off' if has('NoSync') else 'on'}",
        # These end the wait for a host that has lost power.
        connect_timeout=2,
        keepalives_idle=2,
        keepalives_interval=1,
        keepalives_count=2,
    )
    connection.autocommit = True
    return connection


def definition(table: str) -> str:
    columns = "account int8 PRIMARY KEY, value int8, updated timestamptz, valid_until timestamptz"
    if has("SequenceIds"):
        columns += ", id serial"
    if has("RandomIds"):
        columns += ", token uuid DEFAULT gen_random_uuid()"
    kind = "UNLOGGED TABLE" if has("UnloggedTables") and "_" in table else "TABLE"
    sql = f"CREATE {kind} {table} ({columns})"
    if has("Notice"):
        sql += f"""; CREATE CONSTRAINT TRIGGER announce AFTER INSERT OR UPDATE OR DELETE ON {table}
            INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION announce()"""
    return sql


def statement(write: Write) -> str:
    verb, table, account, value, expiry_seconds = write
    assert not expiry_seconds
    if verb == "DEL":
        return f"DELETE FROM {table} WHERE account = {account}"

    new = {"value": str(value)}
    if verb == "TOUCH" or has("UpdatedAt"):
        new["updated"] = "now()"
    if verb in ("RENEW", "EXTEND") or has("FutureExpiry"):
        new["valid_until"] = "now() + '1 hour'"
    changed = dict(new)
    if verb == "INCR":
        changed["value"] = f"old.value + {value}"
    if verb == "EXTEND":
        changed["valid_until"] = "greatest(old.valid_until, now()) + '1 hour'"

    assignments = ", ".join(f"{column} = {text}" for column, text in changed.items())
    action = "NOTHING" if verb == "INSERT" else f"UPDATE SET {assignments}"
    values = f"(account, {', '.join(new)}) VALUES ({account}, {', '.join(new.values())})"
    return f"INSERT INTO {table} AS old {values} ON CONFLICT (account) DO {action}"
