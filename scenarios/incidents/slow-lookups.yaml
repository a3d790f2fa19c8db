# yaml-language-server: $schema=../schema.json
# Source: https://github.com/kubernetes/kubernetes/issues/56903. The 5 s are from there; the loss is ours.
scenario: slow-lookups
title: Some requests take exactly five seconds longer
question: Each request opens a connection, after a DNS lookup. One packet in 250 is lost. What is the p99?
predict: A lookup takes less than 1 ms. Kubernetes sets ndots to 5, so the client first tries three wrong names.
look_at: >-
  The resolver library waits 5 s before it retries; musl waits half as long. With four names, one request in 30 loses a
  query or a response; with one name, fewer than one in 100. A cache on each node, or persistent connections, fix it.
run: {duration: 3min, warmup: 10s, replications: 4}
nodes: {app: {zones: [a]}, names: {zones: [b]}}
network: {across_zones: {latency: 0.3ms, loss: 0.4%}}
registry: {dns: {nodes: names, ndots: 5}}
services:
  web: {nodes: app, registry: static, steps: [{call: api}], calls: {api: {transport: {tcp: {max_idle: 0}}}}}
  api: {nodes: app, io: exponential(10ms)}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
variants:
  glibc: {}
  musl: {registry: {dns: {resolver: musl}}}
  one_name: {registry: {dns: {ndots: 1}}}
  node_cache: {registry: {dns: {cache: node}}}
  kept: {services: {web: {calls: {api: {transport: {tcp: {max_idle: 100}}}}}}}
expect:
  - {variant: glibc, that: p99 > 4.9s}
  - {variant: musl, that: p99 > 2.4s and p99 < 2.7s}
  - {variant: one_name, that: p99 < 200ms}
  - {variant: node_cache, that: p99 < 60ms}
  - {variant: kept, that: p99 < 60ms}
