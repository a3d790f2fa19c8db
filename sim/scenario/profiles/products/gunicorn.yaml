description: >-
  gunicorn with `sync` workers. Write `concurrency: {threads: 4}` for `--workers 4`. The `timeout` of 30 s, after which
  gunicorn kills a busy worker, is not modelled.
version: gunicorn 27.0.1
evidence: measured
sources:
  - gunicorn/config.py
  - gunicorn/workers/sync.py
service:
  concurrency: {threads: {workers: 1}}
  buffering: false  # a worker reads the request and writes the response on a blocking socket
  threads_per_process: 1
  when_caller_leaves: continue
  max_requests_per_connection: 1  # a sync worker closes each connection
  backlog: 2048
  stop: {on_sigterm: finish, grace: 30s}  # graceful_timeout
accepts:
  keep_alive: {multiple_of: 1s, because: gunicorn's `keepalive` is a whole number of seconds}
