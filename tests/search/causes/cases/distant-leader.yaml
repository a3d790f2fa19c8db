# Cause: The leader of etcd is in the distant zone c.
scenario: distant-leader
nodes: {kv: {count: 3, zones: [a, b, c], cores: 2}}
network: {across_zones: {latency: 60ms}, between: [{zones: [a, b], latency: 1ms}]}
stores: {conf: {etcd: {nodes: kv, leader_zone: c}}}
services:
  api: {zone: a, steps: [{call: conf.put}]}
traffic: {users: {to: api, arrivals: poisson(15/s), slo: {latency: 180ms}}}
run: {duration: 40s, warmup: 4s, replications: 3}
