# Two event loops on a node with cores to spare; waits overlap, bursts do not.
scenario: event_loops
nodes: {app: {cores: 4}}
services:
  api:
    nodes: app
    instances: 2
    concurrency: event_loop
    steps: [{cpu: exponential(1ms)}, {io: exponential(10ms)}, {cpu: 1ms}]
traffic: {users: {to: api, arrivals: poisson(100/s)}}
