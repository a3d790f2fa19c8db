# expect: 12: failures.x.slow_disk: has no effect, since app-1 has no disk; give its nodes disk: {access: 5ms}, or remove it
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
  x: {at: 5s, slow_disk: app-1, factor: 0.5}
