"""Credits pending deposits to their wallets. It exits when it loses the database, and expects to be restarted."""

import os
import time

import psycopg2

CREDIT = "insert into wallets values (%s, %s) on conflict (name) do update set balance = wallets.balance + excluded.balance"

db = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=2)
db.autocommit = True

while True:
    with db.cursor() as sql:
        sql.execute("select id, wallet, amount from deposits where pending for update skip locked")
        for deposit, wallet, amount in sql.fetchall():
            print(f"crediting deposit {deposit}", flush=True)
            sql.execute(CREDIT, [wallet, amount])
            sql.execute("update deposits set pending = false where id = %s", [deposit])
    time.sleep(0.1)
