# expect: 5: traffic.users.eject.envoy: got share: 0%, so it can never eject a server…
scenario: s
services: {api: {instances: 9, cpu: 5ms}}
traffic:
  users: {to: api, arrivals: poisson(100/s), eject: {envoy: {share: 0%}}}
