# The leader cannot reach its peers for 40 s, but clients still reach it. Do healthy instances stay listed?
scenario: etcd-member-isolated
run: {duration: 80s, warmup: 0s, replications: 20}
nodes: {app: {count: 6}, front: {count: 1}, control: {count: 3}}
registry: {etcd@3.4: {nodes: control, lease: 10s}}
services:
  web: {nodes: front, registry: none, steps: [{call: api, timeout: 500ms}]}
  api: {nodes: app, instances: 6, io: 1ms}
traffic: {users: {to: web, arrivals: poisson(5/s)}}
failures: {cut: {at: 20s, for: 40s, partition: [{leader: registry}, {followers: registry}]}}
variants:
  lease_10s: {}
  lease_5s: {registry.etcd@3.4.lease: 5s}
