name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: [test, lint, test-core, test-race]
    # .ci/run expects Debian and root. The tests create network namespaces, mounts and loop devices.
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

  # Nodes run only on Linux, so these jobs test the local commands. The nightly workflow runs the same
  # tests under Wine.
  local-commands:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - run: git config --global core.autocrlf false # The program embeds text files.
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
      - run: go test -tags "integration,nightly" -count 1 -v -timeout 20m ./test/windows
