run: {duration: 3s}
nodes:
  app: {count: 2, zones: [a], bandwidth: 200Mbps}
  data: {count: 2, zones: [b], disk: {access: 1ms, throughput: 200MB/s, iops: 2000}}
network: {across_zones: {latency: 2ms, bandwidth: 100Mbps, buffer: 200kB, loss: 0.05%}}
services:
  api: {nodes: app, instances: 2, response: 30kB, buffering: false, steps: [{call: files}], calls: {files: {timeout: 100ms}}}
  files: {nodes: data, instances: 2, response: exponential(200kB), steps: [{disk: 2MB}]}
traffic:
  u: {to: api, from: {zone: a}, arrivals: poisson(40/s), bandwidth: 20Mbps}
variants:
  tcp: {network.transport: tcp}
  slow: {failures: {x: {at: 1s, link_slow: {between: [a, b]}, bandwidth_factor: 0.2, for: 1s}}}
