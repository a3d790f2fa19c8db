# expect: 5: traffic.users.eject.linkerd: got longest: 1s with out_for: 5s; longest must be at least out_for
scenario: s
services: {api: {instances: 9, cpu: 5ms}}
traffic:
  users: {to: api, arrivals: poisson(100/s), eject: {linkerd: {out_for: 5s, longest: 1s}}}
