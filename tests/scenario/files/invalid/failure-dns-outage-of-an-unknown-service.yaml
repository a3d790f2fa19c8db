# expect: 6: failures.x.dns_outage: got the unknown service ap; must be api; did you mean api?
scenario: s
network: {transport: tcp}
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
failures: {x: {at: 1s, dns_outage: ap}}
