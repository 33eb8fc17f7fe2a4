#!/bin/sh
# Creates the data directory that every node starts from.
set -e
initdb --pgdata data --username test --auth trust --no-locale --wal-segsize 1 --no-sync
echo 'host all,replication all 127.0.0.0/8 trust' >>data/pg_hba.conf
postgres --single -D data postgres <<SQL
create table lists (key int primary key, items int[])
create table elements (element int)
SQL
