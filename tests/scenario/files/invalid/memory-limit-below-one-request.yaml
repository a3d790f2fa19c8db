# expect: 4: services.api.memory.limit: got 1GB, but the process with one request holds 1.001GB; must be at least that
scenario: s
nodes: {app: {cores: 2}}
services: {api: {nodes: app, instances: 2, cpu: 1ms, memory: {limit: 1GB, base: 999MB, per_request: 2MB}}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
