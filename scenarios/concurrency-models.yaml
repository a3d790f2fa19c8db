# yaml-language-server: $schema=schema.json
scenario: concurrency-models
title: Goroutines, a thread pool or event loops?
question: >-
  The same requests run on the same machines, with goroutines, a thread pool or event loops. Which is best for requests
  that mostly wait, and which for requests that mostly compute?
predict: >-
  Lookups mostly wait. By Little's law, 32 threads that are each busy for 50.5 ms finish at most 32 / 0.0505 = 634
  lookups a second, and 700 arrive. What is the CPU utilization? Renders compute: most take 2 ms, but one in ten takes
  32 ms. Which requests have to wait behind that one?
look_at: >-
  Lookups (waiting): threads serve 634/s and reject one request in ten, at 8 % CPU utilization. The others wait so long
  for a thread that none meets its 100 ms SLO. Goroutines and event loops need no thread to wait, and lose none. Renders
  (computing): with event loops the median rises from 2.5 to 21 ms, because short renders wait behind long ones.
  Goroutines and threads share the cores, so short renders pass. The models' own costs (stacks, context switches) are
  not simulated.

run: {duration: 1min, warmup: 10s, replications: 10, seed: 5}

nodes:
  left: {cores: 4}
  right: {cores: 4}

services:
  lookup:     # 0.5 ms of CPU and 50 ms of I/O wait
    nodes: left
    concurrency: goroutines
    cpu: exponential(0.5ms)
    io: {lognormal: {mean: 50ms, cv: 0.2}}
  render:     # 5 ms of CPU on average
    nodes: right
    concurrency: goroutines
    cpu: {bimodal: {low: 2ms, high: 32ms, share: 10%}}

traffic:
  waiting: {to: lookup, arrivals: poisson(700/s), slo: {latency: 100ms}}
  computing: {to: render, arrivals: poisson(600/s), slo: {latency: 100ms}}

variants:
  goroutines: {}
  # Both services get the same pool, although the queue of render never fills.
  threads:
    services:
      lookup: {concurrency: {threads: {workers: 32, queue: 128}}}
      render: {concurrency: {threads: {workers: 32, queue: 128}}}
  event_loops:                                    # one process for each core, like a cluster of Node.js
    services:
      lookup: {concurrency: event_loop, instances: 4}
      render: {concurrency: event_loop, instances: 4}

expect:
  - {variant: goroutines, that: waiting.errors < 0.1%}
  - {variant: threads, that: waiting.errors > 5%}
  - {variant: event_loops, that: computing.p50 > 400% of goroutines}
