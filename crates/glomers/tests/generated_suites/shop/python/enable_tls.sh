# shellcheck shell=sh
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout "$PGDATA/server.key" -out "$PGDATA/server.crt"
echo ssl=on >>"$PGDATA/postgresql.conf"
