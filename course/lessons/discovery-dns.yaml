title: Three servers behind a DNS name
run: {duration: 2min, warmup: 0s, window: 2s, replications: 20}
registry:
  dns: {members: 1, ttl: 10s, keep: forever, health: {route53@2024: {interval: 10s, fall: 3}}}
services:
  api: {instances: 3, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(20/s), timeout: 1s}
variants:
  forever: {failures: &dies {a process crashes: {at: 20s, crash: api-1}}}
  ttl: {failures: *dies, registry.dns.keep: ttl}
  machine_dies: {failures: {a machine dies: {at: 20s, crash: api-host-1}}, registry.dns.keep: ttl}
  dns_dies: {failures: &dns {a DNS server dies: {at: 20s, crash: dns-host-1}}, registry.dns.keep: ttl}
  two_dns: {failures: *dns, registry.dns.keep: ttl, registry.dns.members: 2}
