# expect: 6: traffic.users.arrivals.closed.users: got 200 users, but run.max_in_flight is 100; must be at most that; raise run.max_in_flight
run: {max_in_flight: 100}
scenario: s
services: {api: {cpu: 5ms}}
traffic:
  users: {to: api, arrivals: {closed: {users: 200, think: 1s}}}
