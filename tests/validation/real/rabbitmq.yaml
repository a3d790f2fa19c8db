# yaml-language-server: $schema=../../scenarios/schema.json
# One consumer of a queue that is never empty, behind 10 ms each way; see the README beside this.
scenario: rabbitmq
run: {duration: 100s, warmup: 10s, replications: 1, drain: 0s}
nodes:
  broker: {zones: [near]}
  consumer: {zones: [far]}
network: {between: [{zones: [near, far], latency: 11ms}]}
stores: {jobs: {rabbitmq@4.2: {nodes: broker, queues: {measured: {}}}}}
services:
  publisher: {nodes: broker, steps: [{publish: jobs.measured}]}
  handler:
    nodes: consumer
    consume: {jobs.measured: {prefetch: 1}}
    concurrency: {threads: {workers: 1}}
    io: exponential(10ms)
traffic: {messages: {to: publisher, arrivals: constant(110/s)}}
