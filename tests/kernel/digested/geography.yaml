scenario: geography
run: {duration: 3s, warmup: 500ms, drain: 2s}
network: {locations: {a: Oslo, b: Rome}}
nodes: {pop: {count: 2, zones: [a, b]}}
stores: {bus: {rabbitmq: {queues: {edits: {}}}}}
services:
  edge:
    nodes: pop
    instances: 2
    max_connections: 8
    steps: [{cpu: 1ms}, {call: shield, cache: &cache {local: {entries: 9, ttl: 400ms, inherit_ttl: true}}}]
  shield: {zone: a, steps: [{call: origin, cache: *cache}]}
  origin: {steps: [{io: exponential(5ms)}, {read_model: {read: pages}}]}
  cms: {steps: [{read_model: {outdate: pages}}, {publish: bus.edits}]}
  renderer: {consume: {bus.edits: {}}, steps: [{io: 30ms}, {read_model: {update: pages}}, {purge: shield}, {purge: edge}]}
traffic:
  readers: {to: edge, arrivals: poisson(60/s), key: uniform(5)}
  editors: {to: cms, arrivals: poisson(10/s), key: uniform(5)}
  sockets: {to: edge, balance: least_outstanding, arrivals: {closed: {users: 20, think: exponential(1s)}}, long_lived: {}}
variants: {baseline: {}}
