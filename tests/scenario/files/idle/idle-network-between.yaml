# expect: 6: network.between[0].zones[1]: has no effect, since zone b has no instance and no client; remove it, or place an instance or a client there
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
network:
  between:
    - {zones: [a, b], latency: 5ms}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
