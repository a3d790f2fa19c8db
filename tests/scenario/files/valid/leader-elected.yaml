# resolves: [type(c).__name__ for c in m.components] == ["Consul", "Etcd", "Election", "Election"]
# resolves: (m.components[2].service, m.components[2].store, m.components[2].lease_s) == ("scheduler", "locks", 10)
# resolves: (m.components[3].service, m.components[3].store, m.components[3].lease_s) == ("clerk", "consul", 60)
# resolves: [type(s).__name__ for s in service("scheduler").endpoints[0].steps] == ["Leads", "Cpu"]
# resolves: service("clerk").endpoints[0].steps[0].key == "clerk"
scenario: s
nodes: {app: {count: 3}, infra: {count: 3}}
registry: {consul: {nodes: infra}}
stores: {locks: {etcd: {nodes: infra}}}
services:
  scheduler: {nodes: app, instances: 3, leader_elected: {store: locks, lease: 10s}, cpu: 1ms}
  clerk: {nodes: app, instances: 2, leader_elected: consul, cpu: 1ms}
traffic:
  users: {to: scheduler, arrivals: poisson(1/s)}
  others: {to: clerk, arrivals: poisson(1/s)}
