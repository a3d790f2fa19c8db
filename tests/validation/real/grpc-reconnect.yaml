# One client of measure_grpc_reconnect.py, which also sets the outage, the balancer and the cap of the back-off.
scenario: grpc-reconnect
run: {duration: 460s, warmup: 0s, window: 10s}
services: {server: {io: 0.1ms}}
traffic:
  client: {to: server, arrivals: constant(4/s), timeout: 1s, balance: pick_first, transport: grpc-go@1.60}
failures: {outage: {crash: server-1, at: 3125ms, for: 300s}}
