# expect: 6: failures.x.crash: got etcd-4, which is not a member of etcd; must be one of etcd-1 to etcd-3
scenario: s
registry: etcd
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
failures: {x: {at: 1s, crash: etcd-4}}
