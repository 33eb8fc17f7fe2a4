"""txn-list-append, g-set and a register for MariaDB. Further arguments are SQL statements for each session."""

import sys
import pymysql
from glomers_client import KEY_DOES_NOT_EXIST, TXN_CONFLICT, Failed, serve


class Client:
    def __init__(self):
        self.db = pymysql.connect(host=sys.argv[1], user="root", connect_timeout=1, read_timeout=3, autocommit=True)
        self.sql = self.db.cursor()
        if not self.sql.execute("select 1 from information_schema.tables where table_name = 'lists'"):
            self.sql.execute("create database if not exists t")
            self.sql.execute("create table if not exists t.elements (e int primary key)")
            self.sql.execute("create table if not exists t.registers (k int primary key, v int)")
            self.sql.execute("create table if not exists t.lists (k int primary key, items text)")
        for statement in sys.argv[2:]:
            self.sql.execute(statement)

    def close(self):
        self.db.close()

    def txn(self, op):
        try:
            self.db.begin()
            for step in op["txn"]:
                if step[0] == "r":
                    self.sql.execute("select items from t.lists where k = %s", [step[1]])
                    row = self.sql.fetchone()
                    step[2] = [int(item) for item in row[0].split(",")] if row else []
                else:
                    self.sql.execute("insert into t.lists values (%s, %s) on duplicate key update "
                                     "items = concat(items, ',', values(items))", step[1:])
            self.db.commit()
        except pymysql.OperationalError as error:
            if error.args[0] not in (1213, 1020):
                raise
            self.db.rollback()
            raise Failed(TXN_CONFLICT, str(error)) from error
        return {"txn": op["txn"]}

    def add(self, op):
        self.sql.execute("insert into t.elements values (%s)", [op["element"]])

    def write(self, op):
        self.sql.execute("replace into t.registers values (%s, %s)", [op["key"], op["value"]])

    def read(self, op):
        if "key" in op:
            if not self.sql.execute("select v from t.registers where k = %s", [op["key"]]):
                raise Failed(KEY_DOES_NOT_EXIST)
            return {"value": self.sql.fetchone()[0]}
        self.sql.execute("select e from t.elements")
        return {"value": [element for (element,) in self.sql]}


serve(Client)
