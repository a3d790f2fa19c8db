title: Two shards in two regions
run: {duration: 12s, warmup: 2s, window: 1s, replications: 2}
network: {regions: {eu: [eu-a], us: [us-a]}, across_regions: {latency: 50ms}}
nodes:
  eu: {zones: [eu-a]}
  us: {zones: [us-a]}
services:
  api: {nodes: [eu, us], instances: 2, steps: [{call: db}, {call: db}, {call: db}], calls: {db: {timeout: 500ms}}}
  db: {nodes: eu, shards: 2, io: 2ms}
traffic:
  europe: {to: api, from: {region: eu}, arrivals: constant(40/s), key: uniform(1000)}
  america: {to: api, from: {region: us}, arrivals: constant(60/s), key: uniform(1000)}
variants:
  one_region: {services.api.nodes: eu}
  remote_data: {}
  split_data: {services.db.nodes: [eu, us]}
  partition:
    services.db.nodes: [eu, us]
    failures: {the link fails: {at: 2s, partition: [{region: eu}, {region: us}]}}
x-canvas:
  traffic.europe: [0, 0]
  traffic.america: [0, 140]
  services.api: [260, 70]
  services.db: [520, 70]
