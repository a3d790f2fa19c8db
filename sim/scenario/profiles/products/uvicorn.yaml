description: Uvicorn with one worker. For `--workers 4`, write four times as many instances.
version: Uvicorn 0.58.0
evidence: measured
sources:
  - uvicorn/config.py and uvicorn/server.py
service:
  concurrency: event_loop
  when_caller_leaves: continue  # a handler outlives its client, unless the application watches for the disconnect
  keep_alive: 5s  # timeout_keep_alive
  backlog: 2048
  stop: {on_sigterm: finish}  # Uvicorn waits without a limit, so the grace period is that of the platform
accepts:
  keep_alive: {multiple_of: 1s, because: Uvicorn's `--timeout-keep-alive` is a whole number of seconds}
