# yaml-language-server: $schema=schema.json
scenario: map-reduce
title: Map, shuffle, reduce, with one slow machine
question: A job runs on ten machines, and one of them is slow. How much longer does it take, and do backup tasks help?
predict: >-
  A job reads its input in 100 map tasks of 100 ms, sends the results over the network, and adds them up in 10 reduce
  tasks of 500 ms. One of the ten machines runs at a fifth of its speed, so the cluster loses 8 % of its capacity. How
  much longer does the job take?
look_at: >-
  Look at the job duration. With equal machines it is ten map tasks in a row (1 s), 100 MB to the reducers over a link
  of 10 Gbps (0.08 s), and a reduce task (0.5 s). The results of map tasks travel while later tasks run. The slow machine
  makes the tasks five times as long, and everybody waits for it. MapReduce starts backup copies of tasks that are still
  running when most are done. They cost little work and save more than half of the time.
judge_by: {p50: time of a job}

run: {duration: 3min, warmup: 10s, replications: 3, seed: 9}

nodes: {cluster: {count: 10}}

network: {same_zone: {latency: 0.5ms, bandwidth: 10Gbps}}

services:
  job:
    steps:
      - {parallel: {times: 100, of: [{call: mapper}]}}
      - {parallel: {times: 10, of: [{call: reducer}]}}
  mapper: {nodes: cluster, instances: 10, concurrency: {threads: {workers: 1}}, cpu: 100ms, response: 1MB}
  reducer: {nodes: cluster, instances: 10, concurrency: {threads: {workers: 1}}, cpu: 500ms, request: 10MB}

traffic:
  users: {to: job, arrivals: {closed: {users: 1, think: 100ms}}}

failures:
  one slows: {at: 0s, slow: cluster-7, factor: 0.2}

variants:
  all_equal: {failures: {one slows: null}}
  one_slow: {}
  # One backup copy is enough here; further attempts would never be sent.
  backups:
    services: {job: {calls: {mapper: {hedge: {after: 1200ms, attempts: 2}}, reducer: {hedge: {after: 800ms, attempts: 2}}}}}

expect:
  - {variant: all_equal, that: p50 < 1.8s}
  - {variant: one_slow, that: p50 > 7s}
  - {variant: backups, that: p50 < 50% of one_slow}
