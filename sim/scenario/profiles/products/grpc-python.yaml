description: >-
  A gRPC server with a thread pool, and a client, in Python. Write `total_timeout` for a call's timeout, which Python
  does not pass on to nested calls. For `maximum_concurrent_rpcs`, write what exceeds the workers as their `queue`. gRPC's
  transparent retries, of calls that no handler has seen, are not modelled.
version: grpcio 1.86.1
evidence: measured
sources:
  - grpc/_server.py
  - GRPC_DEFAULT_MAX_RECV_MESSAGE_LENGTH in the headers of gRPC core
  - gRFC A6, for the limit of attempts
service:
  concurrency: {threads: {workers: 10}}  # gRPC has no default; this is `max_workers` in its helloworld example
  scheduler: cpython
  when_caller_leaves: skip_queued  # a thread that has started a handler finishes it
  max_request_size: 4MiB  # grpc.max_receive_message_length
client:
  balance: pick_first
  transport: grpc-go  # one HTTP/2 connection for each server; its timers are assumed to be those of Go
  on_timeout: cancel
  max_response_size: 4MiB  # grpc.max_receive_message_length
accepts:
  retry.attempts: &attempts {at_most: 5, because: gRPC makes at most 5 attempts}
  hedge.attempts: *attempts
