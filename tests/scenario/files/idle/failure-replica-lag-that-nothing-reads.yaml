# expect: 6: failures.x.replica_lag: has no effect, since nothing reads from the replicas of db; call db.read_stale, or remove it
scenario: s
stores: {db: postgres}
services: {api: {steps: [{call: db.write}]}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
failures: {x: {at: 5s, replica_lag: db, by: 1s}}
