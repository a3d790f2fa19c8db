# expect: 6: traffic.users.from.vertex: got the unknown vertex leaf-7; must be one of hub, leaf-1 or leaf-2; did you mean leaf-2?
scenario: s
nodes: {app: {count: 2, cores: 2}}
network: {topology: {star: {leaves: 2, latency: 1ms}}}
services: {api: {nodes: app, instances: 2, cpu: 5ms}}
traffic: {users: {to: api, from: {vertex: leaf-7}, arrivals: poisson(100/s)}}
