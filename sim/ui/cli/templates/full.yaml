# yaml-language-server: $schema=schema.json
# Most of what a scenario can say. Every quantity has its unit; unknown keys are errors. docs/reference/scenario/ has the rest.
scenario: full
title: A shop in two zones
question: A node dies for ten seconds. What does a second try at the edge buy?
predict: Write down what you expect before you run it.
look_at: available % and p99 of both variants.

run: {duration: 1min, warmup: 10s, replications: 5, seed: 1}

nodes:                                     # app-1 … app-4, spread over the zones round-robin
  app: {count: 4, zones: [a, b], cores: 4}
  db: {cores: 8, zones: [a]}               # one node: db-1

network:                                   # one-way latencies
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
  across_zones: {latency: {lognormal: {mean: 1ms, cv: 0.3}}}

defaults:
  calls:                                   # how services call each other, unless they say otherwise
    balance: power_of_two                  # dsim list policies
    timeout: 250ms                         # per attempt
    retry: {attempts: 2, backoff: {initial: 10ms, factor: 2, max: 1s, jitter: full}}

services:
  gateway:
    nodes: app                             # without nodes, every instance has a host to itself
    instances: 4
    concurrency: goroutines
    endpoints:
      checkout:                            # steps, one after the other: dsim list steps
        - cpu: exponential(1ms)
        - parallel: [{call: cart.read}, {call: price}]
        - choose:
            - {weight: 80%, steps: [{call: orders.place}]}
            - {weight: 20%, steps: []}     # the rest only browse
        - call: mail
          optional: true                   # its failure does not fail the checkout
    calls:
      orders: {timeout: 500ms}             # narrower than the defaults
  cart:
    nodes: app
    instances: 4
    concurrency: {threads: {workers: 32, queue: 128}}
    endpoints:
      read: [{cpu: exponential(2ms)}, {io: exponential(5ms)}]
  price:
    nodes: app
    instances: 2
    concurrency: event_loop
    cpu: exponential(1ms)
  orders:
    nodes: db
    endpoints:
      place: [{cpu: exponential(3ms)}, {fail: 0.1%}]
  mail:
    nodes: app
    io: exponential(20ms)

traffic:
  shoppers:
    to: gateway.checkout
    from: {zone: a}                        # their calls cross the network too
    arrivals: poisson(400/s)               # dsim list arrivals
    timeout: 1s
    slo: {latency: 100ms}
  clerks:
    to: {gateway.checkout: 90%, orders.place: 10%}
    arrivals: {closed: {users: 20, think: exponential(1s)}}   # wait for the answer, then think
    timeout: 1s                            # without one, a user of a dead node waits for minutes

failures:
  app-2 dies: {at: 30s, crash: app-2, for: 10s}

variants:
  one_try: {}
  two_tries: {traffic: {shoppers: {retry: {attempts: 2}}}}
baseline: one_try

play:                                      # what the page offers first: dsim play
  run.load: 50%..300%
  services.price.instances: 1..6
