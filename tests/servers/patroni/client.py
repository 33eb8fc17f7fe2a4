"""A g-set client for PostgreSQL, which connects to whichever host accepts writes.

Further arguments are SQL statements for each session.
"""

import sys
import psycopg2
from glomers_client import serve


class Client:
    def __init__(self):
        self.db = psycopg2.connect(host=sys.argv[1], user="test", dbname="postgres", connect_timeout=2,
                                   target_session_attrs="read-write")
        self.db.autocommit = True
        self.sql = self.db.cursor()
        self.sql.execute("create table if not exists elements (element int)")
        for statement in sys.argv[2:]:
            self.sql.execute(statement)

    def close(self):
        self.db.close()

    def add(self, op):
        self.sql.execute("insert into elements values (%s)", [op["element"]])

    def read(self, op):
        self.sql.execute("select element from elements")
        return {"value": [element for (element,) in self.sql]}


serve(Client)
