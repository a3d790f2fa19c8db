# The caller is cut off from etcd for 40 s, and an instance dies meanwhile. Do keepalive pings help?
scenario: etcd-caller-cut-off
run: {duration: 90s, warmup: 2s, replications: 20}
nodes: {app: {count: 4}, front: {count: 1}, control: {count: 3}}
registry: {etcd@3.4: {nodes: control, lease: 10s}}
services:
  web: {profile: go-net-http, nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {profile: go-net-http, nodes: app, instances: 4, io: 20ms}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
failures:
  cut: {at: 10s, for: 40s, partition: [{nodes: front}, {nodes: control}]}
  dies: {at: 12s, crash: api-1}
variants:
  a: {}
  b: {registry.etcd@3.4.keep_alive: 10s}
