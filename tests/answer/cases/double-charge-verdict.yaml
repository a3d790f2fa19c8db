# Expected: "better", with the double charges as the headline.
scenario: design
run: {duration: 60s, warmup: 5s, replications: 5}
traffic:
  users:
    arrivals: poisson(100/s)
    timeout: 1s
    to: checkout
services:
  checkout:
    instances: 1
    steps: [{cpu: exponential(5ms)}, {call: payment}]
    calls: {payment: {timeout: 150ms, retry: {attempts: 3}}}
  payment:
    instances: 2
    steps: [{effect: charge}, {io: exponential(80ms)}]
