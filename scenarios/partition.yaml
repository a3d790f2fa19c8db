# yaml-language-server: $schema=schema.json
scenario: partition
title: When zones cannot reach each other
question: >-
  Three zones have a server and clients each. For 20 s zone a loses contact with all others, or only with b, or it
  cannot receive from b while b still receives from a. Which clients notice, and which work is wasted?
predict: >-
  Clients try the three servers in turn, at most twice. What share of the requests from a, b and c fails under each
  partition? In one_way, requests from a reach b, but the responses are lost. How many requests does b process in vain:
  with independent messages (ideal), with Go's HTTP/1.1 pool, and with one gRPC connection?
look_at: >-
  Look at availability by zone, and at the sentence about wasted work in --full. complete: both attempts fail for
  (2/3)^2 of the requests in a, and for (1/3)^2 in b and c. partial: a and b lose one request in nine, c none; c could
  relay messages, but is never asked. one_way loses exactly as many, on both sides. A caller gets nothing in either
  case, whether its request or the response was lost. If it retries, the work may be processed twice. one_way_ideal: b
  wastes work on some 860 requests, one in 21. With HTTP/1.1 it is only the two on idle connections, because a new
  connection needs both directions. With gRPC it is about 15, as many as the window allows. But one_way_grpc does not
  recover with the link: its one connection retransmits after 0.2, 0.4, 0.8 s and so on, and next at 47 s. Complete,
  partial and one-way (simplex) partitions: Alquraan et al., OSDI 2018.

run: {duration: 1min, warmup: 10s, drain: 10s, replications: 6, seed: 23}

nodes:
  machine: {count: 3, zones: [a, b, c], cores: 2}

network:
  same_zone: {latency: 0.25ms}
  across_zones: {latency: 1ms}
  transport: {go-net-http@1.22: {connect_timeout: 200ms}}

services:
  orders:
    nodes: machine
    instances: 3                                      # one in each zone
    cpu: exponential(4ms)

traffic:
  in_a: {to: orders, from: {zone: a}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}
  in_b: {to: orders, from: {zone: b}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}
  in_c: {to: orders, from: {zone: c}, arrivals: poisson(100/s), timeout: 500ms, retry: {attempts: 2}}

variants:
  whole: {}
  complete: {failures: {a is alone: {at: 20s, for: 20s, partition: [{zone: a}, {zone: [b, c]}]}}}
  partial: {failures: {a and b are apart: {at: 20s, for: 20s, partition: [{zone: a}, {zone: b}]}}}
  one_way: {failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}}
  one_way_grpc:
    failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}
    network: {transport: grpc-go@1.60}
  one_way_ideal:
    failures: {a does not hear b: {at: 20s, for: 20s, partition: {from: {zone: b}, to: {zone: a}}}}
    network: {transport: ideal}

expect:
  - {variant: complete, that: in_a.errors > 150% of partial}
  - {variant: partial, that: in_c.errors < 0.1%}
  - {variant: one_way, that: in_a.errors > 2%}
