# Three requests a second: nobody ever waits, so times and rates are those at no contention. Every kind of step and of
# retry, unequal nodes, three zones.
scenario: everything_at_ease
nodes:
  app: {count: 3, zones: [a, b], cores: 2, speed: 2}
  slow: {cores: 1, zones: [c]}
network:
  same_zone: {latency: 0.3ms}
  across_zones: {latency: exponential(2ms)}
  same_node: {latency: 10us}
defaults: {calls: {retry: {attempts: 3, backoff: {initial: 2ms, factor: 2, max: 10ms, jitter: equal}}}}
services:
  front:
    nodes: app
    instances: 3
    endpoints:
      page:
        - cpu: exponential(1ms)
        - parallel: [{call: cart.read}, {call: price}, [{io: 3ms}, {io: exponential(2ms)}]]
        - choose:
            - {weight: 30%, steps: [{call: orders.place}]}
            - {weight: 70%, steps: [{repeat: {times: 3, steps: [{call: price}]}}]}
        - parallel: {need: 1, of: [{io: exponential(4ms)}, {io: exponential(4ms)}]}
        - call: orders.place
          optional: true
          retry: none
  cart:
    nodes: [app, slow]
    instances: 4
    concurrency: {threads: {workers: 8}}
    endpoints: {read: [{cpu: 1ms}, {fail: 10%}, {io: exponential(5ms)}, {fail: 5%}]}
  price: {nodes: app, instances: 2, concurrency: event_loop, cpu: exponential(1ms)}
  orders: {nodes: slow, endpoints: {place: [{cpu: exponential(3ms)}, {fail: 20%}, {cpu: 2ms}]}}
traffic:
  users: {to: front.page, from: {zone: a}, arrivals: poisson(3/s), retry: {attempts: 2, backoff: {initial: 5ms}}}
