# expect: 4: services.api.memory.per_task: unknown key per_task; allowed here: limit, base, per_request; remove it or correct its name
scenario: s
nodes: {app: {memory: 1GB}}
services: {api: {nodes: app, instances: 2, cpu: 1ms, memory: {base: 100MB, per_task: 1MB}}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
