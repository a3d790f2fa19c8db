# The caller's machine is cut off from Consul's servers, and an instance dies meanwhile. For 15 s, or for 45 s?
scenario: consul-caller-cut-off
run: {duration: 100s, warmup: 2s, replications: 20}
nodes: {app: {count: 4}, front: {count: 1}, control: {count: 3}}
registry: {consul: {nodes: control, interval: 2s, timeout: 1s}}
services:
  web: {profile: go-net-http, nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {profile: go-net-http, nodes: app, instances: 4, io: 20ms}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
failures:
  cut: {at: 10s, for: 15s, partition: [{nodes: front}, {nodes: control}]}
  dies: {at: 15s, crash: api-1}
variants:
  a: {}
  b: {failures.cut.for: 45s}
