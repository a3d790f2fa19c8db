# yaml-language-server: $schema=../schema.json
# Source: https://aws.amazon.com/message/5467D2/. The sizes and times are ours.
scenario: membership-storm
title: The network is cut for 10 s, and storage servers never get their membership back
question: >-
  2,000 storage servers renew their membership every few seconds. Over the years an answer has grown from 15 ms of
  work to 40 ms. After a short cut of the network all of them ask at once. Do they ever get an answer in time?
predict: The metadata service is 60 % busy. Which helps, smaller answers, a longer timeout, or asking less often?
look_at: >-
  Every answer comes too late, so every server asks again, and the service works only for callers that have given up.
  Asking less often does not help, since the retries make the load. Smaller answers or more patience avoid the outage.
run: {duration: 4min, warmup: 30s, replications: 3, window: 5s}
nodes: {meta: {count: 4, cores: 8, zones: [b]}}
network: {between: [{zones: [a, b], latency: 0.5ms}]}
services: {metadata: {nodes: meta, instances: 4, cpu: 40ms}}
traffic:
  storage: {to: metadata, from: {zone: a}, arrivals: {closed: {users: 2000, think: exponential(4s)}},
            timeout: 1s, retry: {attempts: 1000, backoff: 100ms}}
failures: {network: {at: 90s, partition: [{source: storage}, {zone: b}], for: 10s}}
variants:
  large_answers: {}
  small_answers: {services: {metadata: {cpu: 15ms}}}
  longer_timeout: {traffic: {storage: {timeout: 10s}}}
  ask_less_often: {traffic: {storage: {arrivals: {closed: {users: 2000, think: exponential(12s)}}}}}
expect:
  - {variant: large_answers, that: throughput < 5/s, after: 3min}
  - {variant: ask_less_often, that: throughput < 5/s, after: 3min}
  - {variant: small_answers, that: throughput > 450/s, after: 3min}
  - {variant: longer_timeout, that: throughput > 450/s, after: 3min}
