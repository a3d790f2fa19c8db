title: One queue, at rising load
run: {duration: 10min, warmup: 20s, window: 5s, replications: 8}
services:
  server: {cores: 1, concurrency: {threads: {workers: 1}}, cpu: exponential(100ms)}
traffic:
  users: {to: server, arrivals: poisson(5/s)}
variants:
  half_load: {}
  high_load: {traffic.users.arrivals: poisson(9/s)}
  regular: {traffic.users.arrivals: constant(9/s), services.server.cpu: 100ms}
  overload: {traffic.users.arrivals: poisson(11/s)}
  bounded: {traffic.users.arrivals: poisson(11/s), services.server.concurrency.threads.queue: 10}
