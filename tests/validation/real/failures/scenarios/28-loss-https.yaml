# 3 % of the packets are lost, and responses have 20 kB. New or reused HTTPS connections?
scenario: loss-https
run: {duration: 62s, warmup: 2s, replications: 10}
nodes: {app: {zones: [a]}}
services: {api: {profile: go-net-http, nodes: app, io: 20ms, response: 20kB}}
traffic: {users: {to: api, from: {zone: a}, profile: go-net-http, arrivals: poisson(30/s), timeout: 3s}}
failures: {lossy: {at: 1s, loss: 3%}}
variants:
  a: {traffic.users.transport: {go-net-http: {tls: true, max_idle: 0}}}
  b: {traffic.users.transport: {go-net-http: {tls: true, max_idle: 100}}}
