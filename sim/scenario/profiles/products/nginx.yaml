description: >-
  nginx as a reverse proxy, with `proxy_pass` to an `upstream` block. Write `read_timeout` for `proxy_read_timeout`.
  Since 1.29.7, nginx keeps its connections to upstreams alive by default: write `max_idle` in the `transport`. The real
  nginx finishes a cacheable request after its caller has left; here it always stops.
version: nginx 1.22.1
evidence: measured
sources:
  - ngx_http_proxy_module.c and ngx_http_core_module.c, for the defaults
  - ngx_http_upstream.c, `ngx_http_upstream_check_broken_connection`
  - ngx_resolver.c, `ngx_resolver_create_name_query`
service:
  forwards_sizes: true  # it buffers a whole upload: proxy_request_buffering on
  proxy_buffer: 1GiB  # proxy_max_temp_file_size, with proxy_buffering on
  when_caller_leaves: stop  # proxy_ignore_client_abort off
  keep_alive: 75s  # keepalive_timeout
  max_requests_per_connection: 1000  # keepalive_requests
  backlog: 511  # of listen, on Linux
client:
  balance: nginx_round_robin  # with max_fails=1 and fail_timeout=10s
  read_timeout: 60s  # proxy_read_timeout and proxy_send_timeout
  edns: false  # its resolver's queries have no additional record
  retry: nginx  # proxy_next_upstream error timeout. dsim also repeats a POST, which nginx does not.
  transport: nginx  # a new connection for each request, and proxy_connect_timeout 60s
accepts:
  hedge: {because: nginx sends no hedged requests}
  retry.backoff: {because: nginx tries the next server at once}
  health: {because: only NGINX Plus has active health checks}
  fail_timeout: {multiple_of: 1s, because: nginx reads fail_timeout in whole seconds}
