"""A txn-list-append and g-set client for PostgreSQL. Further arguments are session settings, as NAME=VALUE."""

import sys

import psycopg2
from glomers_client import TXN_CONFLICT, Body, Failed, serve

APPEND = "insert into lists values (%s, array[%s]) on conflict (key) do update set items = lists.items || excluded.items"


class Client:
    def __init__(self) -> None:
        self.db = psycopg2.connect(host=sys.argv[1], user="test", dbname="postgres", connect_timeout=2)
        with self.db, self.db.cursor() as sql:
            for setting in ["default_transaction_isolation=serializable", *sys.argv[2:]]:
                sql.execute("select set_config(%s, %s, false)", setting.split("="))

    def close(self) -> None:
        self.db.close()

    def txn(self, op: Body) -> Body:
        try:
            with self.db, self.db.cursor() as sql:
                for step in op["txn"]:
                    if step[0] == "r":
                        sql.execute("select items from lists where key = %s", [step[1]])
                        step[2] = (sql.fetchone() or [[]])[0]
                    else:
                        sql.execute(APPEND, step[1:])
        except psycopg2.extensions.TransactionRollbackError as error:
            raise Failed(TXN_CONFLICT, str(error)) from error
        return {"txn": op["txn"]}

    def add(self, op: Body) -> None:
        with self.db, self.db.cursor() as sql:
            sql.execute("insert into elements values (%s)", [op["element"]])

    def read(self, op: Body) -> Body:
        with self.db, self.db.cursor() as sql:
            sql.execute("select element from elements order by 1")
            return {"value": [element for (element,) in sql]}


serve(Client)
