# Provides what .ci/run expects, and runs it. Add checks there, so that they also run locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 1"

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: &container
      image: python:3.11-bookworm
      # The image tests start containers of their own.
      options: --init --privileged
    env: &env
      # The checkout belongs to the runner's user, and the tests run git as root.
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - &checkout
        uses: actions/checkout@v5
        with:
          # The contract tests run earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - &node
        uses: actions/setup-node@v5
        with:
          node-version: "24"
      - &go
        uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - &micromamba
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [kubernetes, cluster, clients, brokers, versions, programs]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: *container
    env: *env
    steps:
      - *checkout
      - *node
      - *go
      - *micromamba
      - run: npm ci
      - run: npm run test:long -- --only=${{ matrix.part }}
