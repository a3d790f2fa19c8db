# expect: 7: traffic.many.arrivals.closed.users: got 120 users in all, but run.max_in_flight is 100; must be at most that; raise run.max_in_flight
run: {max_in_flight: 100}
scenario: s
services: {api: {cpu: 5ms}}
traffic:
  few: {to: api, arrivals: {closed: {users: 40, think: 1s}}}
  many: {to: api, arrivals: {closed: {users: 80, think: 1s}}}
