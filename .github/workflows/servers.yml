# Tests Glomers with ten real servers, and sweeps the examples, which takes too long for every change.
name: servers
on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: rust:1-bookworm
      # Some servers change their user.
      options: --cap-add=SYS_PTRACE
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
      - run: cargo build --release --locked --package glomers --bin glomers
      - run: PATH=$(tests/servers/install /opt/servers) tests/servers/run target/release/glomers

  examples:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        example: [etcd, jetstream, postgresql, redis]
    container:
      # Debian 13 has a NATS with `sync_interval`.
      image: rust:1-trixie
      options: --cap-add=SYS_PTRACE
    steps:
      - uses: actions/checkout@v5
      - run: cargo install --locked --path crates/glomers
      - name: Install the servers and their drivers
        run: |
          apt-get update -qq
          apt-get install -y -qq nats-server postgresql python3-venv redis-server
          # A sweep finds the stale reads of Debian's etcd, which this release has fixed.
          release=https://github.com/etcd-io/etcd/releases/download/v3.6.9
          curl -fsSL "$release/etcd-v3.6.9-linux-amd64.tar.gz" |
              tar -xz -C /usr/local/bin --strip-components 1 --wildcards '*/etcd'
          python3 -m venv /opt/drivers
          /opt/drivers/bin/pip install --quiet nats-py psycopg2-binary redis
          printf '%s\n' /opt/drivers/bin /usr/lib/postgresql/*/bin >>"$GITHUB_PATH"
      - run: glomers new /opt/project --cluster ${{ matrix.example }} && cd /opt/project && glomers sweep
