scenario: zones
run: {duration: 12s, warmup: 0s, replications: 1}
nodes: {db_hosts: {count: 2, zones: [a, b]}}
stores: {db: {postgres: {nodes: db_hosts, synchronous: on}}}
services: {web: {zone: a, steps: [{cpu: 1ms}, {call: db.write}]}}
traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 1s}}
x-canvas:
  traffic.users: [0, 50]
  services.web: [270, 50]
  stores.db: [270, 170]
  zones.a: [240, 0, 240, 270]
  zones.b: [580, 0, 240, 270]
