# Calls over TCP that take several round trips, so that each fault finds some in every phase. On healthy paths they take
# the fast path, which faults, timeouts and closing connections expand into packets.
run: {duration: 3s, warmup: 200ms, drain: 5s, replications: 1, seed: 17}
nodes:
  front: {zones: [a], cores: 2}
  back: {count: 2, zones: [b], cores: 2}
network: {across_zones: {latency: "uniform(8ms, 12ms)"}}
services:
  proxy: {profile: go-net-http, nodes: front, steps: [{call: api}], calls: {api: {timeout: 400ms}}}
  api: {profile: go-net-http, nodes: back, instances: 2, cpu: exponential(8ms), request: 3kB, response: exponential(60kB)}
traffic:
  users: {to: proxy, from: {zone: a}, arrivals: poisson(60/s), timeout: 1s}
failures:
  responses are lost: {at: 500ms, partition: {from: {zone: b}, to: {zone: a}}, for: 100ms}
  latency: {at: 1s, latency: 30ms, for: 100ms}
  crash: {at: 1.4s, crash: api-1, for: 150ms}
  pause: {at: 1.9s, pause: api-2, for: 150ms}
  dead node: {at: 2.4s, crash: back-2, for: 200ms}
variants:
  go: {}
  go_with_bandwidth: {network.across_zones: {latency: 10ms, bandwidth: 1Gbps}}
  go_with_a_full_link: {network.across_zones: {latency: 10ms, bandwidth: 35Mbps, buffer: 100kB}}
  go_with_loss: {network.across_zones.loss: 2%}
  grpc: {services.proxy.profile: grpc-go, services.api.profile: grpc-go, services.api.max_connection_age: 300ms}
  grpc_with_bandwidth: {services.proxy.profile: grpc-go, network.across_zones.bandwidth: 200Mbps}
  nginx: {services.proxy.profile: nginx, services.api.profile: gunicorn, services.proxy.calls.api.read_timeout: 60ms}
  haproxy: {services.proxy.profile: haproxy, services.api.profile: uvicorn, services.api.max_connections: 3}
  envoy: {services.proxy.profile: envoy, services.proxy.calls.api: {retry: envoy, timeout: 70ms, total_timeout: 120ms}}
  tls: {services.proxy.calls.api.transport: {tcp: {tls: true}}, services.api.keep_alive: 30ms}
  hedged: {services.proxy.calls.api.hedge: {after: 45ms, attempts: 2}}
  ideal_with_bandwidth: {services.proxy.calls.api.transport: ideal, network.across_zones.bandwidth: 100Mbps}
