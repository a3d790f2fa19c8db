# A machine dies, and 3 s later so does etcd's leader. Is a lease of 5 s better than 15 s?
scenario: etcd-leader-dies-too
run: {duration: 50s, warmup: 2s, replications: 20}
nodes: {app: {count: 4}, front: {count: 1}, control: {count: 3}}
registry: {etcd@3.4: {nodes: control, lease: 15s}}
services:
  web: {profile: go-net-http, nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {profile: go-net-http, nodes: app, instances: 4, io: 20ms}
traffic: {users: {to: web, arrivals: poisson(20/s)}}
failures:
  dies: {at: 10s, crash: app-1}
  leader: {at: 13s, crash: {leader: registry}}
variants:
  a: {}
  b: {registry.etcd@3.4.lease: 5s}
