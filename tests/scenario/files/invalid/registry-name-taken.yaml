# expect: 3: registry: adds a service called dns, but that name is taken; rename the existing service
scenario: s
registry: dns
services:
  dns: {cpu: 5ms}
traffic:
  users: {to: dns, arrivals: poisson(100/s)}
