# Expected: "better": the backlog is gone, and p99 until done falls from 66.6 s to 157 ms. A drawn 30 ms worker should finish 33 a second.
scenario: design
run: {duration: 60s, warmup: 5s, replications: 5}
traffic:
  users:
    arrivals: poisson(100/s)
    timeout: 1s
    to: web
services:
  web:
    instances: 1
    steps: [{cpu: exponential(5ms)}, {publish: queue.jobs}]
  worker:
    instances: 1
    cpu: 30ms
    consume: {queue.jobs: {}}
stores:
  queue: {rabbitmq: {queues: {jobs: {}}}}
variants:
  one: {}
  four: {services: {worker: {instances: 4}}}
