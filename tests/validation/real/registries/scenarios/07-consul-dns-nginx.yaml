# nginx finds the instances through Consul's DNS, and a machine dies. Is a TTL of 5 s better than 30 s?
scenario: consul-dns-nginx
run: {duration: 70s, warmup: 0s, replications: 20}
nodes: {app: {count: 4}, front: {count: 1}, control: {count: 3}}
registry: {consul: {nodes: control, dns: {ttl: 30s, udp_answer_limit: 8}}}
services:
  web: {nodes: front, registry: none, profile: nginx, steps: [{call: api}]}
  api: {nodes: app, instances: 4, io: 1ms}
traffic: {users: {to: web, arrivals: poisson(20/s), timeout: 1s}}
failures: {dies: {at: 20s, crash: app-1}}
variants:
  ttl_30s: {}
  ttl_5s: {registry.consul.dns.ttl: 5s}
