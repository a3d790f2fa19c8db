description: >-
  A gRPC server with a thread pool, and a client, in Python. Write `timeout` for a call's timeout, which Python does not
  pass on to nested calls. For `maximum_concurrent_rpcs`, write what exceeds the workers as their `queue`.
version: grpcio 1.86.1
evidence: measured
sources:
  - grpc/_server.py
  - gRFC A6, for the limit of attempts
service:
  concurrency: {threads: {workers: 10}}  # gRPC has no default; this is `max_workers` in its helloworld example
  scheduler: cpython
  when_caller_leaves: skip_queued  # a thread that has started a handler finishes it
client:
  balance: pick_first
  transport: grpc-go  # one HTTP/2 connection for each server; its timers are assumed to be those of Go
  on_timeout: cancel
accepts:
  retry.attempts: &attempts {at_most: 5, because: gRPC makes at most 5 attempts}
  hedge.attempts: *attempts
