scenario: proxies
title: HAProxy 2.6.12 and nginx 1.22.1 in front of four backends, replayed request by request
run: {duration: 190s, warmup: 10s, drain: 30s, window: 10s, seed: 1}
network: {same_zone: {latency: 0.26ms}}   # each way: what the proxy and the loopback take
services:
  backend:
    zone: machine
    instances: 4
    concurrency: {threads: {workers: 1}}
    io: {replay: {file: data/haproxy_random.parquet, column: svc_actual_ms, unit: ms}}
traffic:
  clients:
    to: backend
    from: {zone: machine}
    arrivals: {trace: {file: data/haproxy_random.parquet, column: t_sched, from_zero: false}}
    balance: haproxy_random@2.6
variants:
  haproxy_random: {}
  nginx_least_conn:
    run: {duration: 120s}
    services: {backend: {io: {replay: {file: data/nginx_least_conn.parquet}}}}
    traffic: {clients: {arrivals: {trace: {file: data/nginx_least_conn.parquet}}, balance: nginx_least_conn}}
  haproxy_roundrobin_weights:
    run: {duration: 60s}
    services: {backend: {io: {replay: {file: data/haproxy_roundrobin_weights.parquet}}}}
    traffic:
      clients:
        arrivals: {trace: {file: data/haproxy_roundrobin_weights.parquet}}
        balance: {haproxy_roundrobin: {weights: [40, 30, 20, 10]}}
  haproxy_cookie_maxconn:
    run: {duration: 70s}
    network: {same_zone: {latency: 0.15ms}}   # only the way to the backend keeps its place taken
    services: {backend: {io: {replay: {file: data/haproxy_cookie_maxconn.parquet}}}}
    traffic:
      clients:
        arrivals: {trace: {file: data/haproxy_cookie_maxconn.parquet, key: key}}
        balance: haproxy_leastconn
        stick: cookie
        limit: {haproxy: {maxconn: 1, wait: 300ms}}
baseline: haproxy_random
