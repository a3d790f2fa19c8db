# Downloads of 4 s pass nginx with a proxy_read_timeout of 2 s. Two of them meet a partition: of 0.6 s, or of 2.5 s?
scenario: nginx-download-stalls
run: {duration: 55s, warmup: 2s, replications: 10}
nodes: {edge: {zones: [a]}, app: {zones: [a], bandwidth: 8Mbps}}
services:
  proxy: {profile: nginx, nodes: edge, steps: [{call: files, read_timeout: 2s}]}
  files: {profile: go-net-http, nodes: app, io: 20ms, response: 4MB}
traffic: {users: {to: proxy, profile: go-net-http, arrivals: constant(0.1/s), timeout: 30s}}
failures:
  first: {at: 22s, for: 600ms, partition: [{nodes: edge}, {nodes: app}]}
  second: {at: 42s, for: 600ms, partition: [{nodes: edge}, {nodes: app}]}
variants:
  a: {}
  b: {failures.first.for: 2500ms, failures.second.for: 2500ms}
