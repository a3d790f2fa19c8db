# expect: 3: nodes.app.memory: has no effect, since no service on app declares its memory use; remove it, or write memory: {per_request: 2MB} there
scenario: s
nodes: {app: {memory: 1GB}}
services: {api: {nodes: app, instances: 2, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
