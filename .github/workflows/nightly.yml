name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Together, these stages are make test-all.
  test-all:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        stage: [test-nightly, test-race-all, packages]
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 10g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The compatibility tests build the released commits.
          persist-credentials: false
      - uses: ./.github/actions/stage
        with:
          stage: ${{ matrix.stage }}

  # All other runs use fixed seeds, so that their results depend only on the code.
  new-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [test, oracle, chaos]
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --shm-size 10g
    env:
      TEST_SEED: ${{ github.run_id }}
      SEED: ${{ github.run_id }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The chaos test builds a released commit.
          persist-credentials: false
      - uses: ./.github/actions/stage
        with:
          stage: ${{ matrix.stage }}
