# Cause: Idle connections of app fill the max_connections of db.
scenario: idle-connections-fill-server
services:
  edge: {concurrency: event_loop, steps: [{call: app}]}
  app: {instances: 8, steps: [{call: db}], calls: {db: {transport: {tcp: {min_connections: 5}}}}}
  db: {io: 5ms, max_connections: 25}
traffic: {users: {to: edge, arrivals: {closed: {users: 30, think: exponential(1s)}}}}
run: {duration: 40s, warmup: 4s, replications: 3}
