# Right: The breaker counts normal calls (over 150 ms) as slow, and opens.
services:
  api:
    steps: [{call: payments}]
    calls: {payments: {breaker: {resilience4j: {slow_after: 150ms, slow_calls: 50%, window: 20, minimum: 20, open_for: 10s}}}}
  payments: {io: {lognormal: {median: 200ms, p99: 1500ms}}}
traffic: {users: {to: api, arrivals: poisson(15/s)}}
run: {duration: 30s, warmup: 5s, replications: 3}
