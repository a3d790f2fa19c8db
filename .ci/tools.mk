# Tools that only `.ci/run` installs. Read this file after the Makefile.
.PHONY: tools chromium go linker servers conda-servers uv

tools: servers conda-servers go chromium linker $(VENV)/axe

# The tests start these servers themselves, on loopback, to compare them with the simulated stores.
chromium: | servers
check: export DSIM_NEEDS_SERVERS = 1
servers:
	{ command -v etcd && command -v memcached && ls /usr/lib/postgresql/*/bin/initdb; } || \
	  { apt-get update -qq && DEBIAN_FRONTEND=noninteractive \
	    apt-get install -qq --no-install-recommends etcd-server memcached postgresql >/dev/null; }

# Debian 12 has no Consul, and its RabbitMQ and Redis are older than the modelled versions. The tests find these through
# DSIM_SERVERS, which keeps the environment's other programs off the path. One micromamba runs at a time.
SERVERS_PREFIX = $(abspath $(VENV))/servers
INSTALL_SERVERS = rm -rf $(SERVERS_PREFIX) && micromamba create --quiet --yes --prefix $(SERVERS_PREFIX) \
  --override-channels --channel conda-forge consul=1.7.3 rabbitmq-server=4.2.5 redis-server=7.4
check: export DSIM_SERVERS = $(SERVERS_PREFIX)/bin
conda-servers: | go
	ls $(addprefix $(SERVERS_PREFIX)/bin/,consul rabbitmq-server redis-server) 2>/dev/null || \
	  { $(INSTALL_SERVERS); } || { $(INSTALL_SERVERS); }

# The tests build Go nodes for wasip1, which needs Go 1.21. Debian 12 has 1.19, so a newer one comes from conda-forge.
# An old Go has no command `telemetry`. The setting stays in the environment's folder. A failed download is tried again.
GO_PREFIX = $(abspath $(VENV))/go
GO = XDG_CONFIG_HOME=$(abspath $(VENV))/config go
INSTALL_GO = rm -rf $(GO_PREFIX) && \
  micromamba create --quiet --yes --prefix $(GO_PREFIX) --override-channels --channel conda-forge go-nocgo=1.26
check: export DSIM_NEEDS_GO = 1
check go: export PATH := $(GO_PREFIX)/bin:$(PATH)
go: | $(BIN)/pip
	$(GO) telemetry off 2>/dev/null || { $(INSTALL_GO); } || { $(INSTALL_GO); }
	$(GO) telemetry off && $(GO) version

# If the browser cannot be installed, its tests are skipped, and say so.
chromium:
	-command -v chromium-headless-shell || \
	  { apt-get update -qq && apt-get install -qq --no-install-recommends chromium-headless-shell >/dev/null; }

# Without the linker, the test of an outdated WebAssembly library would skip instead of fail. Its installation waits for
# the browser, because only one apt-get can run at a time.
linker: | chromium
	command -v wasm-ld-19 || { apt-get update -qq && apt-get install -qq --no-install-recommends lld-19 >/dev/null; }

# uv installs in a fifth of pip's time. If it cannot be installed, pip does the work.
$(VENV)/.installed-run: | uv
uv: | $(BIN)/pip
	-$(PIP_INSTALL) --constraint $(LOCK) uv
INSTALLER = $(if $(shell command -v $(BIN)/uv),$(BIN)/uv pip install --quiet --python $(BIN)/python,$(PIP_INSTALL))
