# expect: 5: traffic.users.locality: got 3 weights for the 2 zones of api; must be one for each: a and b
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
services: {api: {nodes: app, instances: 2, cpu: 5ms}}
traffic: {users: {to: api, from: {zone: a}, locality: {envoy_weighted: {weights: [1, 2, 3]}}, arrivals: poisson(100/s)}}
