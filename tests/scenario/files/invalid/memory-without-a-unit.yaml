# expect: 3: nodes.app.memory: got 8, which has no unit; write 8B or 8kB
scenario: s
nodes: {app: {memory: 8}}
services: {api: {nodes: app, instances: 2, cpu: 1ms, memory: {per_request: 1MB}}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
