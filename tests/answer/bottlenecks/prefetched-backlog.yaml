scenario: noisy-tenant
run: {duration: 10min, warmup: 10s, replications: 3}
stores: {jobs: {rabbitmq: {queues: {builds: {}}}}}
services:
  api: {steps: [{publish: jobs.builds}]}
  worker: {concurrency: {threads: {workers: 4}}, io: exponential(1s), consume: {jobs.builds: {prefetch: 4}}}
traffic:
  big: {to: api, arrivals: {every: {period: 1h, at: 1min, requests: 1000, within: 1s}}, key: uniform(1)}
  small: {to: api, arrivals: poisson(0.5/s), key: uniform(1000)}
variants:
  fifo: {}
  fair_prefetch: {services: {worker: {consume: {jobs.builds: {prefetch: 2000}}, limit: {fair_queues: {by_key: true, hand: 1, length: 2000}}}}}
