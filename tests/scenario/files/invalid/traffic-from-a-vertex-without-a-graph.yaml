# expect: 6: traffic.users.from.vertex: got a vertex, but the network has no topology; write zone: a, or add network: {topology: …}
scenario: s
nodes: {app: {count: 2, zones: [a, b]}}
network: {same_zone: {latency: 40us}}
services: {api: {nodes: app, instances: 2, cpu: 5ms}}
traffic: {users: {to: api, from: {vertex: hub}, arrivals: poisson(100/s)}}
