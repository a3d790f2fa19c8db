# expect: 5: services.api.request: has no effect, since only traffic without from: calls it, and that uses no network; write from: {zone: …} in traffic, or remove it
scenario: s
network: {same_zone: {latency: 1ms, bandwidth: 1Gbps}}
services:
  api: {request: 2kB, steps: [{cpu: 1ms}, {call: db}]}
  db: {io: 5ms, response: 20kB}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
