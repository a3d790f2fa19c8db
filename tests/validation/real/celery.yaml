# Two Celery workers with two processes each: short jobs behind a burst of long ones. See the README beside this.
scenario: celery
run: {duration: 30s, warmup: 0s, window: 100ms, replications: 20}
stores: {broker: {rabbitmq: {queues: {jobs: {}}}}}
services:
  web:
    endpoints:
      short: [{publish: broker.jobs, endpoint: short}]
      burst: [{repeat: {times: 40, steps: [{publish: broker.jobs, endpoint: long}]}}]
  worker:
    instances: 2
    concurrency: {threads: {workers: 2}}
    consume: {broker.jobs: {prefetch: 8}}
    endpoints: {short: [{io: 50ms}], long: [{io: 1s}]}
traffic:
  steady: {to: web.short, arrivals: poisson(20/s)}
  import: {to: web.burst, arrivals: {once: 5s}}
