# yaml-language-server: $schema=../schema.json
# Source: https://aws.amazon.com/message/5467D2/. The sizes and times are ours.
scenario: membership-storm
title: The network is cut for 10 s, and storage servers never get their membership back
question: >-
  2,000 storage servers renew their membership every few seconds. Over the years a response has grown from 15 ms of work
  to 40 ms. After a short network partition all of them renew at once. Do they ever get a response in time?
predict: The metadata service is at 60 % load. Which helps, smaller responses, a longer timeout, or fewer renewals?
look_at: >-
  Every response is too late, so every server retries, and the service works only for callers that have timed out. Fewer
  renewals do not help, since retries cause the load. Smaller responses or a longer timeout avoid the outage.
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
