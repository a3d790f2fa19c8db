# expect: 5: services.db: got api as the key of a lock in locks, but api uses that key to elect its leader; give the lock another key
scenario: s
stores: {locks: etcd}
services:
  db: {steps: [{lock: {store: locks, key: api, steps: [{cpu: 1ms}]}}]}
  api: {instances: 3, cpu: 1ms, leader_elected: locks}
traffic: {users: {to: api, arrivals: poisson(1/s)}, others: {to: db, arrivals: poisson(1/s)}}
