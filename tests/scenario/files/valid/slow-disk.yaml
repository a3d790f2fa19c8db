# resolves: m.faults == (SlowDisk('worn', 'worn', 'node', 'log-1', Once(5.0, 1.0), 0.2),)
scenario: s
nodes: {log: {disk: {access: 1ms}}}
services:
  db: {nodes: log, steps: [{disk: 4kB}]}
traffic:
  users: {to: db, arrivals: poisson(50/s)}
failures:
  worn: {at: 5s, slow_disk: log, factor: 0.2, for: 1s}
