description: >-
  HAProxy in `mode http`. It has no timeouts and no health checks until they are configured:
  write `read_timeout` for `timeout server`, and `health: haproxy` for `check`. HAProxy 3.3 has two other defaults: write
  `when_caller_leaves: stop` for `option abortonclose`, and `balance: haproxy_random` for `balance random`.
version: HAProxy 2.6.12
evidence: measured
sources:
  - configuration manual, `balance`, `retries`, `option redispatch` and `option abortonclose`
  - src/backend.c, `back_handle_st_cer`
service:
  forwards_sizes: true
  streams_uploads: true  # no option http-buffer-request
  proxy_buffer: 1MiB  # tune.bufsize is 16 KiB; with its sockets, it took 1.2 to 2.1 MB of an upload that nobody read
  when_caller_leaves: continue  # no option abortonclose
client:
  balance: haproxy_roundrobin
  # retries 3, without option redispatch; `retry: haproxy` is that option. dsim also waits after a connect timeout.
  retry: {attempts: 4, backoff: 1s, on: [refused, connect_timeout], server: same}
  transport: haproxy
accepts:
  hedge: {because: HAProxy sends no hedged requests}
  retry.backoff: {at_most: 1s, because: "HAProxy waits 1 s before a retry, or `timeout connect` if that is shorter"}
