# A fresh machine needs only make and Python 3.15 or newer with venv.
#
#   make demo       compare the variants of the quickstart; results and plots go to runs/demo
#   make test       Ruff and the quick tests, which follow the main path; installs only the `test` extra
#   make lint       Ruff, import-linter and mypy
#   make docs       build the manual as a searchable site in build/site; fails on broken links
#   make generated  renew all generated files, in the right order
#   make verify     all tests, including the slow and verification tests; takes hours
#
# `.ci/run` is the check before a merge. internals/tests.md describes the other goals, and the parts of `verify`.

PYTHON ?= $(shell python3 tools/fastest_python.py)
VENV ?= .venv
WORKERS ?= 2
BIN := $(VENV)/bin
LOCK := requirements-dev.lock
# Neighbouring tests stay in one process, which keeps what they share; an idle worker takes tests from the other.
PYTEST := $(BIN)/python -m pytest -n $(WORKERS) --dist worksteal

# Compiled modules are kept, whatever the environment says: tests start some hundred processes.
export PYTHONDONTWRITEBYTECODE =
# Idle BLAS threads spin, and the other core has tests of its own.
export OPENBLAS_NUM_THREADS ?= 1
# glibc keeps freed memory for the next test, instead of returning it and faulting it in again.
export MALLOC_TRIM_THRESHOLD_ ?= 268435456
export MALLOC_MMAP_THRESHOLD_ ?= 4194304

# The prerequisites of a single goal are built in parallel.
ifeq ($(words $(MAKECMDGOALS)),1)
MAKEFLAGS += --jobs=2
endif

.PHONY: demo test quick-tests check notebooks outputs browser lowest kernel verify
.PHONY: generated digests results reports pictures docs reference bench prebuilt prebuilt-check wheel ruff lint lock clean

demo: $(VENV)/.installed-run
	rm -rf runs/demo
	$(BIN)/dsim compare quickstart --out runs/demo

test: ruff quick-tests

# One process runs them, because a second one would repeat the imports and the shared runs.
quick-tests: kernel $(VENV)/.installed-test
	$(BIN)/python -m pytest -m quick

# The tests that `.ci/run` adds to `make test`.
# The output ends with one line for each failure. By default, pytest would repeat whole messages there in CI.
check: kernel $(VENV)/.installed-dev | $(VENV)/axe
	$(PYTEST) -m "not (quick or slow or verification)" -rsfE --force-short-summary --durations=25

notebooks: kernel $(VENV)/.installed-dev
	$(BIN)/python -m pytest tests/ui/notebooks

outputs: kernel $(VENV)/.installed-dev
	$(BIN)/python -m tools.notebooks

browser: kernel $(VENV)/.installed-dev | $(VENV)/axe
	$(BIN)/python -m pytest -rs tests/ui/browser

$(VENV)/axe: | $(BIN)/pip
	-npm install --silent --no-save --prefix $@ axe-core@4

.PHONY: bundle frontend
bundle: frontend/node_modules/.package-lock.json
	cd frontend && npm run --silent build

frontend: frontend/node_modules/.package-lock.json
	cd frontend && npm run --silent check

frontend/node_modules/.package-lock.json: frontend/package-lock.json
	cd frontend && npm ci --ignore-scripts --no-audit --no-fund

lowest: kernel
	$(BIN)/python -m tests.lowest $(VENV)/lowest

# Two processes compile, so that the second core does not wait for the first.
.PHONY: compile-core compile-hooks
kernel: compile-core compile-hooks

compile-core compile-hooks: compile-%: $(VENV)/.installed-run
	$(BIN)/python -m tests.compile_all $*

VERIFY_theory := $(addprefix tests/validation/,theory links papers worked_examples real effects protocols roles products) tests/validation/long_run
VERIFY_reference := tests/validation/reference
VERIFY_swarm := $(addprefix tests/validation/,swarm pairs neutral sparse views)
VERIFY_examples := tests/validation/gallery
VERIFY_ordinary := tests/validation/ordinary/test_ordinary.py
VERIFY_bounds := tests/validation/ordinary/test_bounds_checked.py
VERIFY_core := tests/core
VERIFY_engine := $(addprefix tests/,kernel model engine systems)
VERIFY_importers := tests/importers
PARTS := theory reference swarm examples ordinary core engine importers
# This part takes all that the others leave, so that no test is missed.
VERIFY_tools := $(addprefix --ignore=,$(foreach part,$(PARTS) bounds,$(VERIFY_$(part))))
VERIFY := $(addprefix verify-,$(PARTS) tools)
BOUNDS := $(addprefix verify-bounds-,1 2 3 4)
PLATFORMS := verify-windows verify-arm
.PHONY: $(VERIFY) $(BOUNDS) $(PLATFORMS)

# A part skips the cases that have already passed on this commit, unless there are uncommitted changes.
CLEAN_COMMIT = $(shell test -z "$$(git status --porcelain)" && git rev-parse HEAD)
resume = $(foreach commit,$(CLEAN_COMMIT),--resume=build/verify/$(commit)/$(1).txt)

verify:
	$(MAKE) --jobs=1 --keep-going $(VERIFY) $(BOUNDS) $(PLATFORMS) prebuilt-check

$(VERIFY): verify-%: kernel $(VENV)/.installed-dev
	$(PYTEST) $(call resume,native) $(VERIFY_$*)

verify-tools: | $(VENV)/axe

$(BOUNDS): verify-bounds-%: $(VENV)/.installed-dev
	NUMBA_BOUNDSCHECK=1 $(MAKE) --no-print-directory kernel
	$(PYTEST) $(call resume,native) $(VERIFY_bounds) -k part$*

verify-windows: $(VENV)/windows/python
	$< -m tests.compile_all
	$< -m pytest -n $(WORKERS) --dist worksteal -rfEs $(call resume,windows) -m quick
	$< -m pytest -rfEs $(call resume,windows) tests/platforms

verify-arm: $(VENV)/arm/python
	$< -m pytest -rfEs $(call resume,arm) tests/kernel/test_digests.py

$(VENV)/windows/python $(VENV)/arm/python: $(VENV)/%/python: tests/platforms/%.sh $(VENV)/.installed-dev
	PATH="$(abspath $(BIN)):$$PATH" $< $(@D)

# Each step needs those before it, and leaves what is up to date alone. No step replaces a digest of seeded results.
# Compiled code is kept only for Linux on x86-64.
# The page's scripts depend only on frontend/, so Node is needed only if that differs from the last commit.
generated: $(VENV)/.installed-dev
	[ "$$(uname -sm)" != "Linux x86_64" ] || $(BIN)/python -m tools.prebuilt
	$(BIN)/dsim schema --out scenarios/schema.json
	$(BIN)/python -m tools.reference
	$(BIN)/python -m tests.kernel.digests --missing
	$(BIN)/python -m benchmarks.gallery --changed
	git diff --quiet HEAD -- frontend || $(MAKE) --no-print-directory bundle

digests: $(VENV)/.installed-test
	$(BIN)/python -m tests.kernel.digests
	$(BIN)/python -m tests.ui.cli.main_path

results: $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks.gallery

reports: $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks.gallery --reports

pictures: kernel $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks.gallery --pictures
	$(BIN)/python -m benchmarks.tutorial_pictures
	$(BIN)/python -m benchmarks.pictures

docs: $(VENV)/.installed-dev
	NO_MKDOCS_2_WARNING=1 $(BIN)/python -m mkdocs build --strict

reference: $(VENV)/.installed-run
	$(BIN)/python -m tools.reference

bench: $(VENV)/.installed-dev
	$(BIN)/python -m benchmarks

prebuilt: $(VENV)/.installed-dev
	$(BIN)/python -m tools.prebuilt

prebuilt-check: $(VENV)/.installed-dev
	$(BIN)/python -m tools.prebuilt --check

wheel: $(VENV)/.installed-dev
	$(BIN)/python -m tools.wheel

ruff: $(VENV)/.installed-test
	$(BIN)/python -m ruff check .
	$(BIN)/python -m ruff format --check .

lint: ruff $(VENV)/.installed-dev
	$(BIN)/lint-imports --no-cache
	$(BIN)/python -m mypy

# The lock file has only names and versions, for all platforms, so it works with any package index.
lock: | $(BIN)/pip
	$(PIP_INSTALL) --constraint $(LOCK) uv
	$(BIN)/uv pip compile --quiet pyproject.toml --extra dev --extra docs --universal --python-version 3.15 \
	  --no-annotate --custom-compile-command 'make lock' --output-file $(LOCK) $(UPGRADE)

# The stamps say what is installed; they are renewed when the dependencies change. Python compiles the modules that it
# imports; pip would compile all of them, which takes half of its time.
PIP_INSTALL := $(BIN)/python -m pip install --quiet --no-compile
INSTALLER ?= $(PIP_INSTALL)
INSTALL = $(INSTALLER) --constraint $(LOCK) --editable

# Each installation builds dsim again, so `make test` installs it together with its extra.
FIRST_EXTRA := $(if $(filter test,$(MAKECMDGOALS)),[test])

$(VENV)/.installed-run: pyproject.toml $(LOCK) | $(BIN)/pip
	$(INSTALL) '.$(FIRST_EXTRA)'
	echo '$(FIRST_EXTRA)' > $@

$(VENV)/.installed-test: $(VENV)/.installed-run
	grep -q test $< || $(INSTALL) '.[test]'
	touch $@

$(VENV)/.installed-dev: $(VENV)/.installed-test
	$(INSTALL) '.[dev,docs]'
	touch $@

$(BIN)/pip:
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 15) and "dsim needs Python 3.15 or newer, \
	this is " + sys.version.split()[0] + "; choose another: make PYTHON=python3.15 $(MAKECMDGOALS)")'
	$(PYTHON) -m venv $(VENV)

clean:
	rm -rf $(VENV) frontend/node_modules dist .pytest_cache .mypy_cache .ruff_cache .hypothesis .coverage htmlcov
	find . -name __pycache__ -type d -prune -exec rm -rf {} +
