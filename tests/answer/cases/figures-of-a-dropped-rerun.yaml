# Why must give the figures of this system, not those of a rerun in which it collapsed.
run: {duration: 60s, warmup: 5s, replications: 5}
traffic: {users: {arrivals: poisson(100/s), timeout: 1s, to: web}}
services:
  web: {steps: [{cpu: exponential(5ms)}, {call: api}], calls: {api: {timeout: 150ms, retry: {attempts: 3}}}}
  api: {steps: [{effect: charge}, {cpu: exponential(5ms)}, {io: exponential(80ms)}]}
