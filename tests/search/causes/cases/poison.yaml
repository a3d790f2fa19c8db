# Source: https://github.com/wso2/product-ei/issues/2740
# Right: Poison messages are redelivered without limit and take all of the consumer's time.
scenario: poison
run: {duration: 1min, warmup: 5s, replications: 3}
stores: {mq: {rabbitmq: {queues: {jobs: {delivery_limit: none}}}}}
services: {api: {steps: [{publish: mq.jobs}]}, worker: {steps: [{io: 25ms}, {fail: 1%, draw: request}], consume: {mq.jobs: {prefetch: 1}}}}
traffic: {users: {to: api, arrivals: poisson(25/s), slo: {latency: 200ms}}}
variants:
  planted: {}
  cured: {stores: {mq: {rabbitmq: {queues: {jobs: {delivery_limit: 2}}}}}}
