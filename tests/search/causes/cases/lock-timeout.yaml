# Right: Payroll holds the one accounts row for 2 s; users hit their lock_timeout of 200 ms.
scenario: lock-timeout
stores: {pg: postgres}
services:
  api:
    steps:
    - lock:
        store: pg
        key: accounts
        wait: 200ms
        steps:
        - {call: pg.write}
  payroll:
    steps:
    - lock:
        store: pg
        key: accounts
        steps:
        - {io: 2s}
        - {call: pg.write}
traffic:
  users: {to: api, arrivals: poisson(40/s)}
  jobs:
    to: payroll
    arrivals:
      every: {period: 10s}
run: {duration: 40s, warmup: 5s, replications: 3}
