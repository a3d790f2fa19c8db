description: >-
  gunicorn with `--threads`. Write the number of workers times their threads as `concurrency`. With several workers,
  write `--threads` as `threads_per_process` too.
version: gunicorn 27.0.1
evidence: measured
sources:
  - gunicorn/config.py
  - gunicorn/workers/gthread.py, whose threads use blocking sockets too
service:
  profile: gunicorn
  max_requests_per_connection: null
  threads_per_process: null
  keep_alive: 2s  # keepalive
