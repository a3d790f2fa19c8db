# Installs a browser for `make browser`. If that fails, the browser's tests are skipped, and say so.
.PHONY: chromium
browser: | chromium

chromium:
	-command -v chromium-headless-shell || \
	  { apt-get update -qq && apt-get install -qq --no-install-recommends chromium-headless-shell >/dev/null; }
