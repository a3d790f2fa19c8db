# expect: 3: nodes.app.clock.drift: has no effect, since no service on app has a timeout, a deadline or a retry for its calls, or a behaviour; remove it
scenario: s
nodes: {app: {clock: {drift: 50ppm}}}
services:
  api: {nodes: app, steps: [{call: db}]}
  db: {io: 5ms}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
