# An instance with a TTL check freezes for 25 s. Is a TTL of 6 s better than 15 s?
scenario: consul-ttl-check
run: {duration: 50s, warmup: 2s, replications: 100}
nodes: {app: {count: 4}, front: {count: 1}, control: {count: 3}}
registry: {consul: {nodes: control, check_ttl: 15s}}
services:
  web: {profile: go-net-http, nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {profile: go-net-http, nodes: app, instances: 4, io: 20ms}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
failures: {freezes: {at: 10s, for: 25s, pause: api-1}}
variants:
  a: {}
  b: {registry.consul.check_ttl: 6s}
