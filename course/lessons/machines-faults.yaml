title: A machine dies
run: {duration: 40s, warmup: 0s, window: 1s, replications: 3}
nodes:
  app: {count: 2, zones: [a], cores: 3}
services:
  web: {nodes: app, instances: 6, cpu: 20ms}
traffic:
  users: {to: web, arrivals: poisson(180/s), timeout: 1s}
variants:
  machine_dies: {failures: &dies {app-1 dies: {at: 10s, crash: app-1}}}
  two_large: {failures: *dies, traffic.users.health: haproxy}
  three_medium: {failures: *dies, traffic.users.health: haproxy, nodes.app: {count: 3, cores: 2}}
  six_small: {failures: *dies, traffic.users.health: haproxy, nodes.app: {count: 6, cores: 1}}
