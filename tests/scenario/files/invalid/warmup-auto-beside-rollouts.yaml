# expect: 3: run.warmup: got auto with rollouts (version 2); must be a time, because such a system has no single steady state; write e.g. warmup: 6s
scenario: s
run: {duration: 1min, warmup: auto}
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(9/s)}
rollouts:
  version 2: {at: 30s, service: api, change: {fail: 2%}}
