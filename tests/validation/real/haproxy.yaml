scenario: haproxy
title: HAProxy 2.6.12 in front of four backends, replayed request by request
run: {duration: 390s, warmup: 30s, drain: 30s, window: 390s, seed: 1}
network: {same_zone: {latency: 0.35ms}}   # each way: what the proxy and the loopback take
services:
  backend:
    zone: machine
    instances: 4
    concurrency: {threads: {workers: 1}}
    io: {replay: {file: data/haproxy_roundrobin_rho0.8.parquet, column: svc_actual_ms, unit: ms}}
traffic:
  clients:
    to: backend
    from: {zone: machine}
    arrivals: {trace: {file: data/haproxy_roundrobin_rho0.8.parquet, column: t_sched, from_zero: false}}
    balance: round_robin
variants:
  roundrobin: {}
  leastconn:
    services:
      backend: {io: {replay: {file: data/haproxy_leastconn_rho0.8.parquet}}}
    traffic:
      clients:
        arrivals: {trace: {file: data/haproxy_leastconn_rho0.8.parquet}}
        balance: haproxy_leastconn
baseline: roundrobin
