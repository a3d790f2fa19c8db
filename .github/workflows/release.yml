name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  wheel:
    strategy:
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: make wheel PYTHON=python
      - name: The installed wheel compiles nothing, and gives the figures of a compiled kernel
        env:
          DSIM_STORE: "off"
        run: |
          python -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install --quiet dist/*.whl
          cd "$RUNNER_TEMP"
          mkdir cache
          for scenario in quickstart registries slow-consumer; do
            DSIM_CACHE_DIR=cache venv/bin/dsim compare "$scenario" --replications 2 > "$scenario.txt"
          done
          test -z "$(find cache -name '*.o')"
          DSIM_PREBUILT=off venv/bin/dsim compare quickstart --replications 2 | diff quickstart.txt -
      - uses: actions/upload-artifact@v7
        with:
          name: wheel-${{ matrix.os }}
          path: dist/*.whl

  # Other platforms get the pure wheel, which compiles the kernel on first use.
  source:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: python -m pip install --quiet hatchling && python -m hatchling build
      - uses: actions/upload-artifact@v7
        with:
          name: source
          path: dist/*

  prebuilt:
    runs-on: ubuntu-latest
    container: python:3.15-bookworm
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - run: apt-get update -qq && apt-get install -qq --no-install-recommends lld-19
      - run: make prebuilt-check PYTHON=python

  draft:
    if: github.ref_type == 'tag'
    needs: [wheel, source, prebuilt]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: dist
          merge-multiple: true
      - run: gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --repo "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
