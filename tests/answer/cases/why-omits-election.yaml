# Expected: reads need a leader, and the election takes 3 s; Fix: stale reads, a cache or patient retries
scenario: lookup-needs-leader
run: {duration: 2min, replications: 4}
stores: {catalog: {consul: {raft_multiplier: 1}}}
services:
  app: {steps: [{call: catalog.get, timeout: 1s}, {io: 5ms}]}
traffic: {users: {to: app, arrivals: poisson(50/s)}}
failures: {server stopped: {crash: {leader: catalog}, at: 30s, for: 60s}}
