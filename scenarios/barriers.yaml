# yaml-language-server: $schema=schema.json
scenario: barriers
title: A parallel job waits for its slowest worker
question: A job has 20 steps, and 32 machines share each step. One machine is slow. How much longer does the job take?
predict: >-
  Each machine needs 10 ms for its part of a step. The next step begins when all parts are done. One of 32 machines
  falls to a quarter of its speed, so the cluster loses 2.3 % of its computing power. How much longer does a job take?
look_at: >-
  Look at the job duration. With equal machines, 20 steps take 20 · 10 ms = 200 ms. With the slow machine they take
  800 ms: all others wait for it in every step. Random times are as bad: the slowest of 32 exponential times is 4.06
  times as long as their mean. A backup copy that starts after 12 ms ends each step after 12 + 10 ms.
judge_by: {p50: time of a job}

run: {duration: 4min, warmup: 10s, replications: 3, seed: 3}

nodes: {cluster: {count: 32, cores: 2}}

services:
  job:
    steps: [{repeat: {times: 20, steps: [{parallel: {times: 32, of: [{call: worker}]}}]}}]
  worker: {nodes: cluster, instances: 32, cpu: 10ms}

traffic:
  users: {to: job, arrivals: {closed: {users: 1, think: 50ms}}}

failures:
  one slows: {at: 0s, slow: cluster-7, factor: 0.25}

variants:
  all_equal: {failures: {one slows: null}}
  one_slow: {}
  # One backup copy is enough here; further attempts would never be sent.
  backups: {services: {job: {calls: {worker: {hedge: {after: 12ms, attempts: 2}}}}}}
  random_times: {failures: {one slows: null}, services: {worker: {cpu: exponential(10ms)}}}

expect:
  - {variant: all_equal, that: p50 < 210ms}
  - {variant: one_slow, that: p50 > 790ms}
  - {variant: backups, that: p50 < 60% of one_slow}
  - {variant: random_times, that: p50 > 780ms}
