name: tests

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

env:
  PYTHONUTF8: "1"

jobs:
  # The README's commands, the linters, the manual, the lowest versions, and all but the slow and verification tests.
  checks:
    runs-on: ubuntu-latest
    container: python:3.15-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      # The container's user does not own the checkout, so git would refuse to read it.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: .ci/run

  tests:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
          cache: pip
      - run: python -m pip install --constraint requirements-dev.lock --editable ".[dev]"
      - run: python -m tests.compile_all
      - run: >-
          python -m pytest -n auto --dist worksteal -m "not slow and not verification"
          --ignore tests/ui/notebooks --ignore tests/ui/browser

  # Shows whether the lock file can be upgraded, and Numba's upper bound raised.
  newest:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      DSIM_PREBUILT: "off"
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: python -m pip install --editable ".[dev]" && python -m pip install --upgrade numba llvmlite
      - run: python -m tests.compile_all
      - run: >-
          python -m pytest -n auto --dist worksteal -m "not slow and not verification"
          --ignore tests/ui/notebooks --ignore tests/ui/browser

  verify:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part:
          [theory, reference, swarm, examples, ordinary, core, engine, importers, tools,
           bounds-1, bounds-2, bounds-3, bounds-4]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
          cache: pip
      - uses: actions/setup-go@v6
        if: matrix.part == 'engine'
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: make verify-${{ matrix.part }}
