# Publishes the site and the manual on GitHub Pages. In the repository's settings, set Pages > Source to GitHub Actions.
name: site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: pages

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
          cache: pip
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      # The linker is used if the kernel has changed since `make prebuilt`.
      - run: sudo apt-get update -qq && sudo apt-get install -qq lld-19
      - run: make reports docs PYTHON=python
      - run: .venv/bin/dsim site build/pages && mv build/site build/pages/manual
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/pages

  deploy:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
