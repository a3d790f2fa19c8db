# expect: 6: services.api.leader_elected.store: got spare, which cannot renew a lock, so no leader could keep it; write stores: {spare: etcd}
scenario: s
stores: {spare: redlock}
services:
  api:
    leader_elected: {store: spare, lease: 10s}
    instances: 3
    steps: [{lock: {store: spare, key: a, steps: [{cpu: 1ms}]}}]
traffic: {users: {to: api, arrivals: poisson(1/s)}}
