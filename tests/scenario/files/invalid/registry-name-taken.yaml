# expect: 3: registry: adds a service called dns, but the scenario has one of that name; rename that one
scenario: s
registry: dns
services:
  dns: {cpu: 5ms}
traffic:
  users: {to: dns, arrivals: poisson(100/s)}
