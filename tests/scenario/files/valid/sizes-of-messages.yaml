# resolves: [(e.name, e.request_bytes, e.response_bytes) for e in service("api").endpoints] == [("read", 2000.0, 10000.0), ("write", 1e6, 512.0), ("ping", 2000.0, 10000.0)]
# resolves: (service("db").endpoints[0].request_bytes, service("db").endpoints[0].response_bytes) == (1000.0, 2048.0)
# resolves: service("log").endpoints[0].request_bytes == 1000.0
scenario: s
network: {same_zone: {latency: 1ms, bandwidth: 1Gbps}}
services:
  api:
    request: 2KB
    response: 10kB
    endpoints:
      read: {steps: [{cpu: 1ms}, {call: db}, {call: log}]}
      write: {request: 1MB, response: 512B, steps: []}
      ping: [{cpu: 1ms}]
  db: {io: 5ms, response: 2KiB}
  log: {io: 5ms}
traffic:
  users: {to: {api.read: 1, api.write: 1, api.ping: 1}, from: {zone: default}, arrivals: poisson(100/s)}
