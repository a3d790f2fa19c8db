# Expected: balancer_refresh (35 s) exceeds drain (5 s); balancer_refresh: 1s alone cures it
scenario: cached-list
run: {duration: 2min, replications: 6}
registry: {eureka: {fetch: 1s, response_cache: 1s, register_after: 1s, balancer_refresh: 35s}}
services:
  front: {instances: 4, steps: [{call: stock}]}
  stock: {instances: 2, io: 10ms, drain: 5s}
traffic: {users: {to: front, arrivals: poisson(50/s)}}
failures: {deploy: {restart: stock-1, graceful: true, at: 30s, for: 60s}}
