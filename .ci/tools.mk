# Tools that only `.ci/run` installs. Read this file after the Makefile.
.PHONY: chromium uv

# If the browser cannot be installed, its tests are skipped, and say so.
browser: | chromium
chromium:
	-command -v chromium-headless-shell || \
	  { apt-get update -qq && apt-get install -qq --no-install-recommends chromium-headless-shell >/dev/null; }

# uv installs in a fifth of pip's time. If it cannot be installed, pip does the work.
$(VENV)/.installed-run: | uv
uv: | $(BIN)/pip
	-$(PIP_INSTALL) uv
INSTALLER = $(if $(shell command -v $(BIN)/uv),$(BIN)/uv pip install --quiet --python $(BIN)/python,$(PIP_INSTALL))
