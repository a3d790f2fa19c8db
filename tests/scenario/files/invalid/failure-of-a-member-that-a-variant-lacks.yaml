# expect: 9: failures.x.crash: got dns-1, but this scenario, or this variant of it, has no such member; to target the current leader of the registry, write {leader: registry} (in variant other)
scenario: s
registry: dns
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  x: {at: 10s, crash: dns-1}
variants: {base: {}, other: {registry: static}}
