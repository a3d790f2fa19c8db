name: scenarios

on:
  pull_request:

permissions:
  contents: read

jobs:
  # Uses the action of this repository on its own quickstart.
  compare:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: ./
        with:
          scenarios: scenarios/quickstart.yaml
