# CI uses fixed seeds, so that its result depends only on the code. This workflow tries new ones.
name: New seeds

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target: [test, oracle, chaos]
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 10g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The chaos test builds a released commit.
          persist-credentials: false
      - run: git config --global safe.directory "$PWD" && test/setup.sh install
      - run: make ${{ matrix.target }}
        env:
          TEST_SEED: ${{ github.run_id }}
          SEED: ${{ github.run_id }}
