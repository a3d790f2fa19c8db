scenario: why
run: {duration: 30s, replications: 2}
nodes: {app: {count: 3, cores: 8}}
services:
  auth: {nodes: app, instances: 3, cores: {request: 1, limit: 1}, cpu: exponential(15ms)}
traffic: {users: {to: auth, arrivals: poisson(220/s), timeout: 1s}}
