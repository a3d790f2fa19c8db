# The elected instance is paused for 8 s. Does the standby take over, and when?
scenario: etcd-leader-of-service-paused
run: {duration: 45s, warmup: 0s, replications: 20}
nodes: {app: {count: 2}, control: {count: 3}}
stores: {locks: {etcd@3.4: {nodes: control}}}
services:
  api: {nodes: app, instances: 2, io: 1ms, leader_elected: {store: locks, lease: 5s}}
traffic: {users: {to: api, arrivals: poisson(1/s), timeout: 1s}}
failures: {gc: {at: 20s, for: 8s, pause: {leader: api}}}
variants:
  lease_5s: {}
  lease_15s: {services.api.leader_elected.lease: 15s}
