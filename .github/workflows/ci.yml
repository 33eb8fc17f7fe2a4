# What every change must pass. Releases and the nightly workflow add the slow checks of `.ci/run full`.
name: ci
on:
  workflow_call:
    inputs:
      full: { type: boolean, default: false }
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  # The book shows the projects of a program that is not a release.
  GLOMERS_SOURCE: ""

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { machine: ubuntu-latest, command: ".ci/run ${{ inputs.full && 'full' || '' }}" }
          - { machine: ubuntu-24.04-arm, command: .ci/run tests }
    runs-on: ${{ matrix.machine }}
    timeout-minutes: ${{ inputs.full && 180 || 90 }}
    # The tests need Debian's servers, and root: they change users and mount a small disk.
    container:
      image: rust:1-bookworm
      options: --init --privileged --shm-size 1g
    env:
      GLOMERS_NO_SKIPS: 1
      # The recorded verdicts of other checkers are not part of the repository.
      GLOMERS_CONFORMANCE: none
    steps:
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-go@v6
        with: { go-version: stable, cache: false }
      - uses: actions/setup-node@v5
        with: { node-version: 20 }
      - uses: Swatinem/rust-cache@v2.9.1
        with:
          cache-on-failure: true
      - name: Install Perfetto's trace processor, which Debian lacks
        run: |
          curl --fail --location --output /usr/local/bin/trace_processor_shell https://get.perfetto.dev/trace_processor
          chmod +x /usr/local/bin/trace_processor_shell
      - run: ${{ matrix.command }}

  # macOS has no virtual time for programs, so those tests are skipped, and listed.
  macos:
    strategy:
      fail-fast: false
      matrix:
        machine: [macos-latest, macos-15-intel]
    runs-on: ${{ matrix.machine }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: Swatinem/rust-cache@v2.9.1
        with:
          cache-on-failure: true
      - run: make test-all
