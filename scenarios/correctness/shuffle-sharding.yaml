# yaml-language-server: $schema=../schema.json
scenario: shuffle-sharding
title: One tenant takes down the others
question: >-
  Eight workers serve 2,000 tenants. One tenant keeps sending a request that crashes the worker which handles it. How
  many of the others lose their service if each tenant may use only two workers?
predict: >-
  Fixed shards divide eight workers into four pairs. How many different pairs are there if each tenant gets a random
  one? What happens to a tenant that shares only one worker with the poisonous one?
look_at: >-
  Look at the unserved tenants: all without shards, a quarter with fixed shards, and one in 28 with shuffle sharding.
  That needs a retry at the other worker. Without it, 13 in 28 tenants see errors, which is more than with fixed shards.
judge_by: tenants_down

run: {duration: 40s, warmup: 10s, replications: 4}
services:
  router:
    calls: {workers: {balance: random, retry: {attempts: 2, server: another}}}
    endpoints: {query: [{call: workers.query}], poison: [{call: workers.poison}]}
  workers:
    instances: 8
    endpoints: {query: [{cpu: 1ms}], poison: [{crash: 100%}]}
traffic:
  customers: {to: router.query, arrivals: poisson(1500/s), tenants: uniform(2000)}
  culprit: {to: router.poison, arrivals: poisson(20/s), key: uniform(1)}

variants:
  shared: {}
  # Two workers for each tenant are also the default size.
  fixed_shards: {services: {router: {calls: {workers: {subset: {shards: {size: 2}}}}}}}
  shuffle_sharding: {services: {router: {calls: {workers: {subset: {shuffle: {size: 2}}}}}}}
  shuffle_without_retries: {services: {router: {calls: {workers: {subset: {shuffle: {size: 2}}, retry: none}}}}}

expect:
  - {variant: shared, that: tenants_down > 90%}
  - {variant: fixed_shards, that: tenants_down > 22%}
  - {variant: shuffle_sharding, that: tenants_affected < 5%}
  - {variant: shuffle_without_retries, that: tenants_affected > 42%}
