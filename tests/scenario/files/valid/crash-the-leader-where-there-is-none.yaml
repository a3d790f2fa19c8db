# resolves: names(m.faults) == ["leader"] and m.faults[0].part is None and m.faults[0].component == "static"
# resolves: m.faults[0].subject == "the leader of registry"
# resolves: m.faults[0].takes_down == ()
scenario: s
services:
  api: {instances: 3, cpu: 1ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  leader: {at: 10s, crash: {leader: registry}, for: 5s}
variants:
  none: {}
  etcd: {registry: etcd}
