# expect: 6: traffic.users.from.region: got a region, but the network is a graph; write e.g. vertex: leaf-1
scenario: s
nodes: {app: {count: 2, cores: 2}}
network: {topology: {star: {leaves: 2, latency: 1ms}}}
services: {api: {nodes: app, instances: 2, cpu: 5ms}}
traffic: {users: {to: api, from: {region: eu}, arrivals: poisson(100/s)}}
