# resolves: [(t.endpoint, t.weight) for t in source('users').targets] == [('buy', 0.1), ('look', 0.9)]
# resolves: source('users').slo_latency_s == 0.3
# resolves: source('users').policy.timeout_s == 1.0
# resolves: source('users').policy.retry.attempts == 3
scenario: s
services:
  api: {endpoints: {buy: [{cpu: 5ms}], look: [{cpu: 1ms}]}}
traffic:
  users: {to: {api.buy: 10%, api.look: 90%}, arrivals: poisson(9/s), timeout: 1s, retry: {attempts: 3}, slo: {latency: 300ms}}
