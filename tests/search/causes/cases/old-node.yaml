# Right: One instance is on a node of 0.3 speed, and round robin gives it a full share. No slo.
scenario: old-node
nodes: {new: {count: 3}, old: {speed: 0.3}}
services:
  web: {cores: 4, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: [new, old], instances: 4, cpu: exponential(10ms)}
traffic:
  users: {to: web, arrivals: poisson(116/s)}
variants:
  planted: {}
  cured: {services: {web: {calls: {api: {balance: least_outstanding}}}}}
run: {duration: 40s, warmup: 5s, replications: 3}
