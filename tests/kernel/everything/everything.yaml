# Every kind of step, policy, arrival process and distribution, every concurrency model and both kinds of crash, in
# half a second of simulated time: what has to give the same bits however it is run.
scenario: everything
run: {duration: 500ms, warmup: 100ms, drain: 2s, window: 125ms, replications: 2, seed: 11, record: all}

nodes:
  big: {count: 2, zones: [a, b], cores: 2}
  small: {count: 3, zones: [a, b], cores: 1.5, speed: 1.25, disk: {access: 0.1ms, throughput: 20MB/s, fsync: exponential(1ms)}}

network:
  same_node: {latency: {gamma: {mean: 20us, cv: 0.5}}}
  same_zone: {latency: {lognormal: {mean: 0.25ms, cv: 0.3}}}
  across_zones: {latency: {shifted: {of: exponential(0.2ms), plus: 0.8ms}}}

stores:
  jobs: {rabbitmq: {nodes: small, reconnect: 10ms, queues: {mail: {delivery_limit: 1}}}}
  hot: {redis: {nodes: small, memory: 1035kB, evict: allkeys-lru}}

defaults:
  calls: {timeout: 60ms, retry: {attempts: 3, backoff: {initial: 2ms, factor: 2, max: 10ms, jitter: full}}}

services:
  front:
    nodes: big
    instances: 2
    endpoints:
      page:
        - cpu: {erlang: {mean: 1ms, stages: 3}}
        - parallel: {need: 2, rest: cancel, of: [{call: cart.read}, {call: cart.read}, [{io: exponential(2ms)}, {call: price}]]}
        - repeat: {times: 2, steps: [{call: price}, {io: {uniform: {low: 0.1ms, high: 1ms}}}]}
        - choose: [{weight: 70%, steps: [{call: orders.place}]}, {weight: 30%, steps: [{publish: jobs.mail}, {publish: jobs.mail, confirm: false}]}]
      ping:
        - cpu: {weibull: {mean: 0.3ms, shape: 1.5}}
        - select: {send: [left, right], reply: true, timeout: 2ms, else: [{send: left}, {fail: 50%}]}
    channels: {left: {buffer: 1}, right: {}, late: {}}
    workers:
      loggers: {range: [left, right], steps: [{io: exponential(8ms), each: 0.1ms}, {send: late}]}
      writers: {range: late, steps: [{cpu: exponential(1ms)}]}
    calls:
      cart: {balance: power_of_two}
      price:
        balance: least_outstanding
        retry: {attempts: 2, backoff: {initial: 1ms, max: 5ms, jitter: equal}}
        cache: {shared: {in: hot, ttl: 100ms}}
      orders: {balance: shortest_true_queue}
  cart:
    nodes: small
    instances: 3
    concurrency: {threads: {workers: 2, queue: 3}}
    limit: {codel: {target: 1ms, interval: 20ms}}
    start: {boot: exponential(10ms), warm_up: {for: 40ms, speed: 0.3}}
    slowdown: [{requests: 5, times: 2}]
    endpoints:
      read:
        - cpu: {bimodal: {low: 0.5ms, high: 8ms, share: 10%}}
          draw: request
        - io: {pareto: {mean: 2ms, shape: 2.5}}
        - disk: {bytes: 4kB, sync: true}
        - hiccup: {every: 5}
        - fail: 2%
  mailer: {nodes: big, instances: 2, fail: 20%, io: exponential(2ms), cpu_share: 10%, consume: {jobs.mail: {prefetch: 2}}}
  price:
    nodes: small
    instances: 3
    concurrency: event_loop
    cpu: {hyperexponential: {mean: 1ms, cv: 2}}
    io: {empirical: {values: [0.2ms, 0.4ms, 3ms]}}
  orders:
    nodes: [big, small]
    instances: 3
    endpoints: {place: {behaviour: shop:handle, calls: [store.write]}}
    calls: {store: {balance: {weighted_round_robin: {weights: [1, 3]}}, timeout: 15ms, retry: none}}
  store:
    nodes: small
    instances: 2
    cores: 0.7
    concurrency: {threads: {workers: 1}}
    endpoints: {write: [{cpu: {normal: {mean: 1ms, sd: 0.3ms}}}, {io: {replay: {values: [1ms, 2ms, 9ms]}}}, {io: {p50: 0.2ms, p99: 1ms}}, {io: {buckets: {0.1ms: 5, 1ms: 9, inf: 10}}}]}

traffic:
  poisson: {to: {front.page: 80%, front.ping: 20%}, from: {zone: a}, arrivals: poisson(40/s), key: zipf(20), balance: random, slo: {latency: 20ms}}
  constant: {to: front.ping, from: {zone: b}, arrivals: constant(30/s), balance: round_robin, filters: [thinning]}
  renewal: {to: price, arrivals: {renewal: {gap: {scaled: {of: {gamma: {mean: 10ms, cv: 2}}, times: 3}}}}, balance: {power_of_two: {choices: 3}}}
  mmpp: {to: cart.read, arrivals: {mmpp: {states: [{rate: 10/s, for: 100ms}, {rate: 100/s, for: 100ms}]}}}
  keyed: {to: price, arrivals: constant(50/s), key: zipf(20), balance: rendezvous_hash}
  steps: {to: front.page, arrivals: {steps: [{at: 0s, rate: 5/s}, {at: 250ms, rate: 30/s}]}}
  ramp: {to: orders.place, from: {zone: b}, arrivals: {ramp: {from: 5/s, to: 60/s, over: 400ms}}}
  spike: {to: front.page, arrivals: {spike: {base: 5/s, peak: 60/s, at: 200ms, for: 100ms}}}
  diurnal: {to: front.ping, arrivals: {diurnal: {mean: 20/s, amplitude: 80%, period: 250ms}}}
  closed: {to: front.page, from: {zone: a}, arrivals: {closed: {users: 3, think: {mixture: [{weight: 50%, of: 20ms}, {weight: 50%, of: exponential(50ms)}]}}}}
  trace: {to: front.page, arrivals: {trace: {file: arrivals.csv}}}
  every: {to: front.ping, arrivals: {every: {period: 200ms, requests: 3, within: 20ms}}}
  cron: {to: front.ping, arrivals: {cron: {schedule: "1,5 * * * *", requests: 2, within: 20ms, clock: 59700ms}}}

failures:
  big-1 dies: {at: 150ms, crash: big-1, for: 80ms}
  a process dies: {at: 300ms, crash: cart-2, for: 50ms}

variants:
  as_it_is: {}
  without_time: {defaults: {calls: {timeout: none, retry: none}}}
  batched:
    services:
      cart: {batch: {size: 2, wait: 2ms, takes: exponential(1ms), each: 0.1ms}}
      front:
        calls:
          price: {cache: {shared: {in: hot, ttl: 30ms, single_flight: true, stale_while_revalidate: 30ms, stale_if_error: 1s, jitter: 20%}}}
