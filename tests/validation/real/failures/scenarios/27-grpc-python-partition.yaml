# One of three gRPC servers in Python is cut off for 30 s, and the client pings. pick_first, or round_robin?
scenario: grpc-python-partition
run: {duration: 50s, warmup: 2s, replications: 10}
nodes: {app: {count: 3, zones: [a]}}
services: {api: {profile: grpc-python, nodes: app, instances: 3, io: 20ms}}
traffic:
  users:
    to: api
    from: {zone: a}
    profile: grpc-python
    arrivals: poisson(20/s)
    deadline: 1s
    transport: {grpc-go: {ping: 10s, ping_timeout: 5s}}
failures: {cut: {at: 10s, for: 30s, partition: [{source: users}, {node: app-1}]}}
variants:
  a: {}
  b: {traffic.users.balance: round_robin}
