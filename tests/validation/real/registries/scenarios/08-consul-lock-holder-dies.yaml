# The holder of a `consul lock` dies. When does the standby take over?
scenario: consul-lock-holder-dies
run: {duration: 100s, warmup: 0s, replications: 20}
nodes: {app: {count: 2}, control: {count: 3}}
stores: {locks: {consul: {nodes: control}}}
services:
  api: {nodes: app, instances: 2, io: 1ms, leader_elected: {store: locks, lease: 15s}}
traffic: {users: {to: api, arrivals: poisson(1/s), timeout: 1s}}
variants:
  process: {failures: {dies: {at: 20s, crash: {leader: api}}}}
  node: {failures: {dies: {at: 20s, crash: {node: {leader: api}}}}}
