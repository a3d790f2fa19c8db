# expect: 4: services.api.memory: has no effect, since the memory has no limit; write limit: 512MB, or memory: 8GB in its nodes
scenario: s
nodes: {app: {cores: 1}}
services: {api: {nodes: app, instances: 2, cpu: 1ms, memory: {base: 1MB}}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
