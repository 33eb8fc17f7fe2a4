on: push
jobs:
  sweep:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v5
      - run: cargo install --locked --git URL glomers
      - run: make my-node
      - run: >-
          glomers sweep -w broadcast --bin ./my-node --nemesis partition --seeds 0..10000
          --shard ${{ matrix.shard }}/4 --out ${{ matrix.shard }}.jsonl
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: "*.jsonl"
  report:
    needs: sweep
    if: always()
    runs-on: ubuntu-latest
    steps:
      - run: cargo install --locked --git URL glomers
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: glomers merge [1-4].jsonl
