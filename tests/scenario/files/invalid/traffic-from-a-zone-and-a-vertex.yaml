# expect: 6: traffic.users.from: got vertex and zone; must have one of zone: a, region: eu, or (in a graph network) vertex: host-1
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
network: {same_zone: {latency: 40us}}
services: {api: {nodes: app, instances: 2, cpu: 5ms}}
traffic: {users: {to: api, from: {vertex: hub, zone: a}, arrivals: poisson(100/s)}}
