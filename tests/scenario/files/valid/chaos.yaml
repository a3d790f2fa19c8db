# resolves: m.chaos.seed == 7 and len(m.chaos.entries) == len(m.faults) > 5
# resolves: {type(f) for f in m.faults} == {Crash, Pause}
# resolves: {f.target for f in m.faults} <= {'app-2', 'app-3', 'api-2', 'api-3'}
# resolves: m.faults[0].name == m.faults[0].cause == m.chaos.entries[0][0]
# resolves: variant('other').chaos.seed == 1 and variant('other').faults != m.faults
scenario: s
nodes: {app: {count: 3, zones: [a, b, c]}, db: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: db, cpu: 1ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}
chaos: {mix: {crash: 3, pause: 1}, every: exponential(5s), lasting: exponential(1s), seed: 7, targets: {zone: [b, c]}}
variants: {plain: {}, other: {chaos: {seed: null}}}
