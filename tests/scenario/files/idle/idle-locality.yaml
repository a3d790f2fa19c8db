# expect: 5: services.api.steps[0].locality: has no effect, since all instances of db are in one zone; spread its nodes over zones: [a, b], or remove it
scenario: s
services:
  db: {instances: 2, io: 5ms}
  api: {steps: [{call: db, locality: envoy}]}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
