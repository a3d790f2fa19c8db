# resolves: steps('api')[1].policy.transport == Tcp(streams=100, max_connections=1, receive_window_bytes=65536)
# resolves: source('users').policy.transport == Tcp()
# resolves: source('samples').policy.transport == Udp(1400)
# resolves: source('probes').policy.transport == Ideal(0.1)
# resolves: [f.target for f in m.faults] == ['api', 'db']
scenario: transports
run: {duration: 10s, warmup: 1s}
nodes: {app: {count: 2, zones: [a, b]}, db: {zones: [b]}}
network:
  transport: tcp
  same_zone: {latency: 0.2ms}
  across_zones: {latency: 1ms, jitter: exponential(0.1ms), loss: 0.1%, bandwidth: 1Gbps, sharing: fair}
defaults: {calls: {transport: {go-net-http@1.22: {max_idle: 10, connect_timeout: 1s, keep_alive: none, tls: true}}}}
services:
  api:
    nodes: app
    instances: 2
    request: 2kB
    response: 20kB
    steps: [{cpu: 1ms}, {call: db, transport: {tcp: {streams: 100, max_connections: 1, receive_window: 64KiB}}}]
  db: {nodes: db, io: exponential(2ms)}
  metrics: {nodes: db, cpu: 0.1ms, request: 200B}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(50/s), timeout: 1s}
  samples: {to: metrics, from: {zone: a}, arrivals: constant(10/s), transport: {udp: {datagram: 1400B}}, timeout: 100ms}
  probes: {to: metrics, from: {zone: a}, arrivals: constant(1/s), transport: {ideal: {resend: 100ms}}}
failures:
  names: {at: 5s, dns_outage: [api, db], for: 2s}
