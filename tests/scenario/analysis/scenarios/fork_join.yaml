# Four services, a fan-out, a branch that is seldom taken, a loop, and a database that fails and is asked again.
scenario: fork_join
nodes: {app: {count: 3, cores: 2}, db: {cores: 2}}
defaults: {calls: {retry: {attempts: 3, backoff: {initial: 1ms}}}}
services:
  gateway:
    nodes: app
    instances: 3
    endpoints:
      page:
        - cpu: exponential(0.5ms)
        - parallel: [{call: cart}, {call: price}]
        - choose:
            - {weight: 25%, steps: [{repeat: {times: 3, steps: [{call: orders}]}}]}
            - {weight: 75%, steps: []}
  cart: {nodes: app, instances: 2, concurrency: {threads: {workers: 32}}, cpu: exponential(1ms), io: 2ms}
  price: {nodes: app, instances: 3, concurrency: event_loop, cpu: exponential(0.4ms)}
  orders: {nodes: db, cpu: exponential(2ms), fail: 5%}
traffic: {users: {to: gateway.page, arrivals: poisson(100/s)}}
