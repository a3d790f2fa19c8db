# resolves: isinstance(variant('loop').services[0].concurrency, EventLoop)
# resolves: variant('fewer').services[0].concurrency == Threads(4, 9)
# resolves: variant('pool').services[0].concurrency == Threads(8, 9)
scenario: s
services:
  api: {concurrency: {threads: {workers: 8, queue: 9}}, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  pool: {}
  loop: {services: {api: {concurrency: event_loop}}}
  fewer: {services: {api: {concurrency: {threads: {workers: 4}}}}}
