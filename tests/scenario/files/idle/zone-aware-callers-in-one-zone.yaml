# expect: 5: traffic.users.locality: has no effect, since zone_aware needs callers in several zones; write it in the calls of a service that has instances in two zones or more
scenario: s
nodes: {app: {count: 6, zones: [a, b]}}
services: {api: {nodes: app, instances: 6, cpu: 5ms}}
traffic: {users: {to: api, from: {zone: a}, locality: zone_aware, arrivals: poisson(100/s)}}
