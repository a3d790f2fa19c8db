# Goroutines bound by the cores of two nodes that two services share.
scenario: shared_nodes
nodes: {app: {count: 2, cores: 2}}
services:
  web: {nodes: app, instances: 2, endpoints: {page: [{cpu: exponential(2ms)}, {call: stock}]}}
  stock: {nodes: app, instances: 2, cpu: exponential(3ms)}
traffic: {users: {to: web.page, arrivals: poisson(100/s)}}
