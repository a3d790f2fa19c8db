# Expected: it also says that 55 % of the answers lack a shard
scenario: scatter
run: {duration: 2min, replications: 3}
services:
  query: {steps: [{parallel: [{call: s1, optional: true}, {call: s2, optional: true}, {call: s3, optional: true}, {call: s4, optional: true}]}], calls: {default: {timeout: 9s}}}
  s1: {io: exponential(50ms)}
  s2: {io: exponential(50ms)}
  s3: {io: exponential(50ms)}
  s4: {io: exponential(50ms)}
traffic: {users: {to: query, arrivals: poisson(20/s), timeout: 10s}}
failures: {shard down: {crash: s3-host-1, at: 30s, for: 1min}}
