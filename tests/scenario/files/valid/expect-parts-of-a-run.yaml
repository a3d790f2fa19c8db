# resolves: m.run.spans == ((40.0, 60.0), (6.0, 30.0), (30.0, 40.0))
# resolves: [(c.after_s, c.before_s) for e in scenario.expectations for c in e.claims][:2] == [(40.0, None), (None, 30.0)]
# resolves: scenario.expectations[2].claims[0].title == 'Nobody is served while the node is down'
scenario: s
nodes: {n: {count: 1}}
services:
  api: {nodes: n, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures: {n dies: {crash: n-1, at: 30s, for: 10s}}
expect:
  - {that: errors < 1%, after: 40s}
  - {that: errors < 1%, before: 30s}
  - {that: errors > 99%, after: 30s, before: 40s, title: Nobody is served while the node is down}
