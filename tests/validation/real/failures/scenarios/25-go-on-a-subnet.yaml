# One of two machines dies, and a Go client tries the other if a dial fails. Behind a router, or on one subnet?
scenario: go-on-a-subnet
run: {duration: 90s, warmup: 2s, replications: 20}
nodes: {app: {count: 2, zones: [a]}}
services: {api: {profile: go-net-http, nodes: app, instances: 2, io: 20ms}}
traffic:
  users:
    to: api
    from: {zone: a}
    profile: go-net-http
    arrivals: poisson(20/s)
    timeout: 5s
    retry: {attempts: 2, on: [refused], server: another, backoff: none}
failures: {dies: {at: 10s, crash: app-1}}
variants:
  a: {}
  b: {network.subnet: zone}
