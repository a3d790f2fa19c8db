# The machine of the leader goes silent for good. Do keepalive pings keep healthy instances listed?
scenario: etcd-member-host-dies
run: {duration: 90s, warmup: 0s, replications: 20}
nodes: {app: {count: 6}, front: {count: 1}, control: {count: 3}}
registry: {etcd@3.4: {nodes: control, lease: 10s}}
services:
  web: {nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {nodes: app, instances: 6, io: 1ms}
traffic: {users: {to: web, arrivals: poisson(5/s)}}
failures: {dies: {at: 20s, crash: {node: {leader: registry}}}}
variants:
  no_pings: {}
  pings: {registry.etcd@3.4.keep_alive: 10s}
