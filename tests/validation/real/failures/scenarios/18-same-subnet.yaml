# One of nginx's two servers, on the same subnet, loses power for good. Does a short proxy_connect_timeout help?
scenario: same-subnet
run: {duration: 70s, warmup: 2s, replications: 10}
nodes: {edge: {zones: [a]}, app: {count: 2, zones: [a]}}
network: {subnet: zone}
services:
  proxy: {profile: nginx, nodes: edge, steps: [{call: api}]}
  api: {profile: go-net-http, nodes: app, instances: 2, io: 20ms}
traffic: {users: {to: proxy, profile: go-net-http, arrivals: poisson(20/s), timeout: 5s}}
failures: {dies: {at: 5s, crash: app-1}}
variants:
  a: {}
  b: {services.proxy.calls.api.transport: {nginx: {connect_timeout: 300ms}}}
