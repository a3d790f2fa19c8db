# expect: 4: services.api.leader_elected: got the unknown store lokcs; must be locks; did you mean locks?
scenario: s
stores: {locks: etcd}
services: {api: {instances: 3, cpu: 1ms, leader_elected: lokcs}, db: {steps: [{lock: {store: locks, key: a, steps: [{cpu: 1ms}]}}]}}
traffic: {users: {to: api, arrivals: poisson(1/s)}, others: {to: db, arrivals: poisson(1/s)}}
