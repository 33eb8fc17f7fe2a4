# Tests Glomers with ten real servers, which takes too long for every change.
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
