# yaml-language-server: $schema=schema.json
scenario: all-balancers
title: Every load balancing policy, with equal servers and with a slow one
question: >-
  Eight web servers call ten backends at 70 % utilization. How much does the balancing policy matter if all ten are
  equal, and if one of them is 25 % slower?
predict: >-
  Each web server sees only its own requests, an eighth of all. Which policies notice the slow server, and how? Eight
  nginx servers all begin with the same server: is that better than random?
look_at: >-
  A lot if one server is slower: p99 is about 100 ms with policies that count their own requests, and four times as long
  with random, because the slow server is almost saturated. With equal servers it is 90 ms against 150 ms.
  nginx_round_robin and haproxy_roundrobin double p50, because all web servers call the same server at once; with
  round_robin, as in gRPC, each starts elsewhere. No real client can reach the 55 ms of join_shortest_queue, which knows
  the requests of all clients. Stale data is worse than none: with stale_least_loaded, all clients call the server that
  was idle a second ago. pick_first leaves some servers with no requests, and others with too many.

run: {duration: 40s, warmup: 10s, replications: 10, seed: 5}

nodes:
  web: {count: 8}
  equal: {count: 10}
  fast: {count: 9}
  slow: {speed: 0.75}

services:
  web:
    nodes: web
    instances: 8
    endpoints:
      equal: [{call: equal}]
      mixed: [{call: mixed}]
  equal: {nodes: equal, instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}
  mixed: {nodes: [fast, slow], instances: 10, concurrency: {threads: {workers: 1}}, cpu: exponential(10ms)}

traffic:
  equal: {to: web.equal, arrivals: poisson(700/s), key: uniform(100000)}
  mixed: {to: web.mixed, arrivals: poisson(700/s), key: uniform(100000)}

variants:
  random: {defaults: {calls: {balance: random}}}
  # Round robin is also the default.
  round_robin: {defaults: {calls: {balance: round_robin}}}
  power_of_two: {defaults: {calls: {balance: power_of_two}}}
  least_outstanding: {defaults: {calls: {balance: least_outstanding}}}
  rendezvous_hash: {defaults: {calls: {balance: rendezvous_hash}}}
  envoy_least_request: {defaults: {calls: {balance: envoy_least_request}}}
  envoy_round_robin: {defaults: {calls: {balance: envoy_round_robin}}}
  haproxy_roundrobin: {defaults: {calls: {balance: haproxy_roundrobin}}}
  haproxy_leastconn: {defaults: {calls: {balance: haproxy_leastconn}}}
  haproxy_random: {defaults: {calls: {balance: haproxy_random}}}
  haproxy_random_2_6: {defaults: {calls: {balance: haproxy_random@2.6}}}
  nginx_least_conn: {defaults: {calls: {balance: nginx_least_conn}}}
  nginx_round_robin: {defaults: {calls: {balance: nginx_round_robin}}}
  finagle_peak_ewma: {defaults: {calls: {balance: finagle_peak_ewma}}}
  linkerd_peak_ewma: {defaults: {calls: {balance: linkerd_peak_ewma}}}
  join_idle_queue: {defaults: {calls: {balance: join_idle_queue}}}
  join_shortest_queue: {defaults: {calls: {balance: join_shortest_queue}}}
  join_idle_queue_reported: {defaults: {calls: {balance: join_idle_queue_reported}}}
  grpc_weighted_round_robin: {defaults: {calls: {balance: grpc_weighted_round_robin}}}
  prequal: {defaults: {calls: {balance: prequal}}}
  elasticsearch_adaptive: {defaults: {calls: {balance: elasticsearch_adaptive}}}
  stale_least_loaded: {defaults: {calls: {balance: stale_least_loaded}}}
  envoy_weighted_round_robin: {defaults: {calls: {balance: envoy_weighted_round_robin}}}
  ring_hash: {defaults: {calls: {balance: ring_hash}}}
  maglev: {defaults: {calls: {balance: maglev}}}
  hash_slots: {defaults: {calls: {balance: hash_slots}}}
  fewest_connections: {defaults: {calls: {balance: fewest_connections}}}
  pick_first: {defaults: {calls: {balance: {pick_first: {shuffle: true}}}}}
baseline: random

expect:
  - {variant: random, that: mixed.p99 > 150% of power_of_two}
  - {variant: nginx_round_robin, that: p50 > 150% of round_robin}
  - {variant: join_shortest_queue, that: p50 < 60% of least_outstanding}
  - {variant: stale_least_loaded, that: p99 > 1s}
  - {variant: pick_first, that: availability < 99%}
