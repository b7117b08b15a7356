# The levels of the gate, and the tests of all other modules. deep.yml has the deep tier.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 5 * * 1" # vulnerabilities become known without a commit

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        command: [make lint, go test ./..., make test, make race, make vuln, make deep/platforms]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # a test looks for the pinned commits
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v5
        if: matrix.command == 'make lint'
        with:
          node-version: 26
      - run: ${{ matrix.command }}

  # The commands of the README on the other platforms.
  platform:
    name: ${{ matrix.runner }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-latest, ubuntu-24.04-arm, windows-latest]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: go run ./examples/flights run -out out/flights -state out/state
      - run: go run ./cluster/cmd/flyball-sql run examples/sql/flights.sql
      - run: go test -timeout 30m ./...

  # These tests mount file systems, make network namespaces or start servers.
  root:
    name: ${{ matrix.command }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        command: [make system, make connectors, make deep/measure, make deep/kubernetes]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: sudo env "PATH=$PATH" "JAVA_HOME=$JAVA_HOME" CHROMIUM=google-chrome ${{ matrix.command }}
