description: >-
  A gRPC server and client in Go. It has no deadline and no retries until they are configured. Write `deadline`, which
  travels with the context to all nested calls. gRPC's transparent retries, of calls that no handler has seen, are not
  modelled.
version: grpc-go 1.60
evidence: documentation
sources:
  - service_config.go, internal/transport and examples/features/cancellation
  - clientconn.go and server.go, for the limits of messages
  - gRFC A6, for the limit of attempts
service:
  scheduler: go
  when_caller_leaves: stop  # gRPC cancels the call's context. This assumes that the handler passes it on.
  max_request_size: 4MiB  # MaxRecvMsgSize
client:
  balance: pick_first
  transport: grpc-go
  on_timeout: cancel
  max_response_size: 4MiB  # MaxCallRecvMsgSize
accepts:
  retry.attempts: &attempts {at_most: 5, because: gRPC makes at most 5 attempts}
  hedge.attempts: *attempts
