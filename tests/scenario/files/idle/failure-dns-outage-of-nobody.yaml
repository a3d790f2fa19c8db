# expect: 5: failures.x.dns_outage: has no effect, since no client looks up api, because only transport: tcp does that; use it in network, or remove it
scenario: s
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
failures: {x: {at: 1s, dns_outage: api}}
