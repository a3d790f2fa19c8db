# Expected: the relays' polling interval; every: 100ms removes all violations
scenario: outbox-chain
run: {duration: 1min, drain: 20s, replications: 3}
stores:
  db: {postgres: {replicas: 0}}
services:
  s1:
    endpoints:
      main: [{io: 100ms}, {transaction: {store: db, steps: [{outbox: s1.relay}]}}]
      relay: [{relay: {store: db, every: 1s, steps: [{call: s2}]}}]
  s2:
    endpoints:
      main: [{io: 100ms}, {transaction: {store: db, steps: [{outbox: s2.relay}]}}]
      relay: [{relay: {store: db, every: 1s, steps: [{call: s3}]}}]
  s3:
    endpoints:
      main: [{io: 100ms}, {transaction: {store: db, steps: [{outbox: s3.relay}]}}]
      relay: [{relay: {store: db, every: 1s, steps: [{call: s4}]}}]
  s4:
    endpoints:
      main: [{io: 100ms}, {transaction: {store: db, steps: [{outbox: s4.relay}]}}]
      relay: [{relay: {store: db, every: 1s, steps: [{call: s5}]}}]
  s5:
    endpoints:
      main: [{io: 100ms}, {transaction: {store: db, steps: [{outbox: s5.relay}]}}]
      relay: [{relay: {store: db, every: 1s, steps: [{call: s6}]}}]
  s6: {steps: [{effect: done}]}
traffic: {users: {to: s1, arrivals: poisson(1/s)}}
effects: {at_least_once: [done], within: 1.5s}
