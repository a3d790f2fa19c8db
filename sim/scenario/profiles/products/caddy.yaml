description: Caddy with `reverse_proxy`. It has no timeout, no retries and no health checks until they are configured.
version: Caddy 2.6.2
evidence: measured
sources:
  - modules/caddyhttp/reverseproxy, reverseproxy.go, streaming.go and httptransport.go
  - modules/caddyhttp/app.go
service:
  forwards_sizes: true
  streams_uploads: true  # no buffer_requests
  proxy_buffer: 1MiB  # assumed: it copies 32 KiB at a time, and its sockets hold as much as those of HAProxy
  when_caller_leaves: stop  # the upstream request has the context of the client's request
  keep_alive: 5min  # defaultIdleTimeout
client:
  balance: random  # lb_policy
  transport: {go-net-http: {max_idle: 32, idle_timeout: 2min, connect_timeout: 3s}}
accepts:
  hedge: {because: Caddy sends no hedged requests}
