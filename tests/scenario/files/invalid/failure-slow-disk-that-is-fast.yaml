# expect: 12: failures.x.factor: got 1.5; must be a number above 0 and below 1; write e.g. factor: 0.2
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a], disk: {access: 1ms}}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, steps: [{disk: 4kB}]}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
  door: {to: api, arrivals: poisson(10/s)}
failures:
  x: {at: 5s, slow_disk: db-1, factor: 1.5}
