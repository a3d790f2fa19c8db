title: A zone fails
run: {duration: 40s, warmup: 0s, window: 1s, replications: 3}
nodes:
  app: {count: 3, zones: [a, b, c], cores: 3}
  data: {count: 2, zones: [a]}
defaults:
  calls: {timeout: 300ms, health: haproxy}
services:
  web: {nodes: app, instances: 3, steps: [{cpu: 20ms}, {call: catalog}]}
  catalog: {nodes: data, instances: 2, cpu: 2ms}
traffic:
  users: {to: web, arrivals: poisson(180/s), timeout: 1s, health: haproxy}
failures:
  zone a fails: {at: 10s, outage: {zone: a}}
variants:
  one_zone: {}
  two_zones: {nodes.data.zones: [a, b]}
