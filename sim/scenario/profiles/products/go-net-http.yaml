description: >-
  A Go server and client from net/http. It has no timeouts until they are configured, and SIGTERM ends it at once unless
  the program calls `Shutdown`: then write `stop: {on_sigterm: finish}`.
version: Go 1.26.3
evidence: measured
sources:
  - net/http, `Request.Context` and `DefaultTransport`
service:
  scheduler: go
  when_caller_leaves: stop  # Go cancels the request's context. This assumes that the handler passes it on.
client:
  transport: go-net-http@1.23  # keeps 2 idle connections for each host
