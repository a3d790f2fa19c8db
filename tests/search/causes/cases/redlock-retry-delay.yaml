# Cause: Clients that find the lock taken sleep for the retry delay of 1 s.
scenario: redlock-retry-delay
stores: {locks: {redlock: {retry_delay: 1s}}}
services:
  api: {instances: 4, steps: [{lock: {store: locks, key: stock, steps: [{io: 10ms}]}}]}
traffic: {users: {to: api, arrivals: poisson(10/s), slo: {latency: 300ms}}}
run: {duration: 40s, warmup: 4s, replications: 3}
