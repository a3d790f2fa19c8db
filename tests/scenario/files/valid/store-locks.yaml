# resolves: names(m.services) == ["job", "ledger", "locks", "spare"]
# resolves: names(service("locks").instances) == ["locks-1", "locks-2", "locks-3", "locks-4", "locks-5"]
# resolves: [type(c).__name__ for c in m.components] == ["Etcd", "Redlock"]
# resolves: m.components[0].registered == () and m.components[1].drift == 0.02
# resolves: service("job").endpoints[0].steps[0].key == "orders" and service("job").endpoints[0].steps[0].lease_s == 60
# resolves: service("job").endpoints[0].steps[0].wait_s is None and service("job").endpoints[0].steps[1].wait_s == 5
# resolves: service("ledger").endpoints[0].steps[0].fencing is True
scenario: s
nodes: {infra: {count: 5}}
services:
  job:
    steps:
      - lock: {store: locks, key: orders, steps: [{cpu: 1ms}, {call: ledger}]}
      - lock: {store: spare, key: orders, lease: 10s, wait: 5s, steps: [{repeat: {times: 2, steps: [{io: 1ms}]}}]}
  ledger: {steps: [{guard: {resource: ledger, fencing: true}}]}
stores:
  locks: {etcd: {members: 5, nodes: infra}}
  spare: {redlock: {nodes: infra, drift: 2%}}
traffic:
  users: {to: job, arrivals: poisson(1/s)}
