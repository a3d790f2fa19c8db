# resolves: [(d.bytes_per_s, d.access.mean(), d.fsync.mean()) for d in [m.nodes[0].disk]][0] == (2e8, 0.0001, 0.002)
# resolves: [(s.bytes, s.sync, s.draw) for s in service("db").endpoints[0].steps] == [(4000.0, False, "attempt"), (0.0, True, "attempt"), (4096.0, True, "request"), (0.0, True, "attempt")]
scenario: disk
nodes:
  log: {disk: {access: 100us, throughput: 200MB/s, fsync: exponential(2ms)}}
services:
  db:
    nodes: log
    steps: [{disk: 4kB}, {disk: sync}, {disk: {bytes: 4KiB, sync: true}, draw: request}, {disk: {sync: true}}]
traffic:
  users: {to: db, arrivals: poisson(50/s)}
