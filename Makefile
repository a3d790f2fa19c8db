# Everything a fresh machine needs is Python 3.11 or newer with venv, and make.
#
#   make demo     set up, then compare the variants of the quickstart; results and pictures in runs/demo
#   make test     set up with the development tools, then lint, types and tests (a few minutes)
#   make notebooks run the notebooks (a minute)
#   make browser  try the page in a real browser; needs Chromium, and npm for the check of accessibility
#   make lowest   run the quickstart with the lowest version of each dependency that pyproject.toml allows
#   make verify   the slow validation: closed forms, random systems, planted mistakes (about half an hour)
#   make results  run the gallery, and write what it shows into results (some minutes)
#   make pictures take the pictures of the page again, for README.md and docs/guide/page.md; needs Chromium
#   make docs     build the manual as a searchable site in build/site; fails on broken links
#   make reference regenerate the parts of docs/ that come from the code
#   make bench    requests per second, peak memory, kernel entry cost
#   make lint     ruff and mypy only
#   make clean    remove the environment and every cache

PYTHON ?= python3
VENV ?= .venv
WORKERS ?= 2
BIN := $(VENV)/bin
# Neighbouring tests stay in one process, which keeps what they share; who is done early takes over from the other.
PYTEST := $(BIN)/python -m pytest -n $(WORKERS) --dist worksteal

# Compiled modules are kept, whatever the environment says: tests start some hundred processes.
export PYTHONDONTWRITEBYTECODE =

# What a single goal needs is made side by side.
ifeq ($(words $(MAKECMDGOALS)),1)
MAKEFLAGS += --jobs=3
endif

.PHONY: demo digests test notebooks browser lowest kernel verify results pictures docs reference bench lint clean

demo: $(VENV)/.installed-run
	rm -rf runs/demo
	$(BIN)/dsim compare quickstart --out runs/demo

test: lint kernel
	$(PYTEST) -m "not slow" --ignore tests/ui/notebooks --ignore tests/ui/browser

notebooks: kernel $(VENV)/.installed-dev
	$(BIN)/python -m pytest -m "not slow" tests/ui/notebooks

browser: kernel $(VENV)/.installed-dev | $(VENV)/axe
	$(BIN)/python -m pytest -rs tests/ui/browser

$(VENV)/axe:
	-npm install --silent --no-save --prefix $@ axe-core@4

lowest: kernel-engine
	$(BIN)/python -m tests.lowest $(VENV)/lowest

# In parts of some 20 s each, while tools are installed and types are checked.
KERNEL := kernel-engine kernel-messages kernel-hooks
.PHONY: $(KERNEL)
kernel: $(KERNEL)

$(KERNEL): kernel-%: $(VENV)/.installed-run
	$(BIN)/python -m tests.compile_all $*

verify: $(VENV)/.installed-dev
	$(PYTEST) -m slow

digests: $(VENV)/.installed-dev
	$(BIN)/python -m tests.kernel.digests

results: $(VENV)/.installed-run
	$(BIN)/python -m benchmarks.gallery

pictures: kernel $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks.pictures

docs: $(VENV)/.installed-dev
	NO_MKDOCS_2_WARNING=1 $(BIN)/python -m mkdocs build --strict

reference: $(VENV)/.installed-run
	$(BIN)/python -m tools.reference

bench: $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks

lint: $(VENV)/.installed-dev
	$(BIN)/python -m ruff check .
	$(BIN)/python -m ruff format --check .
	$(BIN)/lint-imports --no-cache
	$(BIN)/python -m mypy

# The stamps say what is installed; they are renewed when pyproject.toml changes. Python compiles the modules that it
# imports; pip would compile all of them, which takes half of its time.
INSTALL := $(BIN)/python -m pip install --quiet --no-compile --editable

$(VENV)/.installed-run: pyproject.toml | $(BIN)/pip
	$(INSTALL) .
	touch $@

$(VENV)/.installed-dev: $(VENV)/.installed-run
	$(INSTALL) '.[dev,docs]'
	touch $@

$(BIN)/pip:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11) and "dsim needs Python 3.11 or newer, \
	this is " + sys.version.split()[0] + "; choose another: make PYTHON=python3.12 $(MAKECMDGOALS)")'
	$(PYTHON) -m venv $(VENV)

clean:
	rm -rf $(VENV) dist .pytest_cache .mypy_cache .ruff_cache .hypothesis .coverage htmlcov
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
