# expect: 6: services.archive.request: has no effect, since nothing calls it; add a call, or remove it
scenario: s
network: {same_zone: {latency: 1ms, bandwidth: 1Gbps}}
services:
  api: {zone: a, cpu: 1ms}
  archive: {io: 5ms, request: 5MB}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}}
