description: >-
  A gRPC server and client in Go. It has no deadline and no retries until they are configured. Write `deadline`, which
  travels with the context to all nested calls.
version: grpc-go 1.60
evidence: documentation
sources:
  - service_config.go, internal/transport and examples/features/cancellation
  - gRFC A6, for the limit of attempts
service:
  scheduler: go
  when_caller_leaves: stop  # gRPC cancels the call's context. This assumes that the handler passes it on.
client:
  balance: pick_first
  transport: grpc-go
  on_timeout: cancel
accepts:
  retry.attempts: &attempts {at_most: 5, because: gRPC makes at most 5 attempts}
  hedge.attempts: *attempts
