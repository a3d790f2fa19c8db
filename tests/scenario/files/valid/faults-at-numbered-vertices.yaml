# resolves: m.faults[0].pairs == (('0', '1'), ('1', '0'))
# resolves: m.faults[1].pairs == (('1', '2'),)
scenario: numbers
run: {duration: 20s, replications: 1}
nodes: {app: {count: 3}}
network: {topology: {graph: {file: data/numbers.edgelist, latency: 1ms}}}
services:
  api: {nodes: app, instances: 3, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: app, instances: 3, cpu: 1ms}
traffic: {users: {to: api, from: {vertex: 0}, arrivals: poisson(10/s), timeout: 1s}}
failures:
  link: {at: 1s, link_down: {between: [0, 1]}, for: 1s}
  way: {at: 3s, link_slow: {from: 1, to: "2"}, latency_factor: 9, for: 1s}
  split: {at: 5s, partition: [{vertex: 0}, {vertex: [1, 2]}], for: 1s}
chaos: {every: 2s, lasting: 1s, mix: {link_down: 1, link_slow: 1}}
