# expect: 8: failures.x.dns_outage: has no effect, since no client looks up the address of dns; name one of api; or remove it
scenario: s
registry: dns
services:
  web: {registry: static, steps: [{call: api}]}
  api: {cpu: 5ms}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
failures: {x: {at: 1s, dns_outage: dns}}
