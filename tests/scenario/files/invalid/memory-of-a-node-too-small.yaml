# expect: 3: nodes.app.memory: got 1GB, but the processes on app-1 with one request hold 1.2GB; must be at least that
scenario: s
nodes: {app: {memory: 1GB}}
services: {api: {nodes: app, instances: 2, cpu: 1ms, memory: {base: 600MB}}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
