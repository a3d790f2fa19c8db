# yaml-language-server: $schema=../schema.json
scenario: larger-answers
title: Answers grow by 2 %, and the cache holds a fifth fewer
question: Our cached values grew by a few bytes. Why is the database so much busier?
predict: >-
  memcached has 16 MiB for 15,000 products, which are all equally popular. A value has 1,100 bytes, and a new version
  adds 20. How many more requests reach the database: 2 %, 30 %, or four times as many?
look_at: >-
  memcached puts each value, with 71 bytes of overhead, into a fixed-size chunk. 1,171 bytes fit into a chunk of 1,184,
  so 14,160 values fit, and 5.6 % of the requests miss. 1,191 bytes need a chunk of 1,480. Then 11,328 values fit,
  24.5 % of the requests miss, and the database is almost saturated. With finer steps between chunk sizes (finer_chunks)
  a value takes 1,232 bytes, and 9.2 % miss. A quarter more memory gives the old 5.6 % again.

run: {duration: 4min, warmup: 3min, replications: 4}

nodes: {app: {cores: 4}, db: {cores: 2}}

stores: {hot: {memcached@1.6: {memory: 16MiB}}}

services:
  shop: {nodes: app, steps: [{cpu: 1ms}, {call: db, cache: {shared: {in: hot}}}]}
  db: {nodes: db, cpu: exponential(7ms), response: 1120B}

traffic:
  users: {to: shop, arrivals: {ramp: {from: 50/s, to: 1000/s, over: 2min}}, key: uniform(15000)}

variants:
  before: {services: {db: {response: 1100B}}}
  larger: {}
  finer_chunks: {stores: {hot: {memcached@1.6: {growth: 1.08}}}}
  more_memory: {stores: {hot: {memcached@1.6: {memory: 20MiB}}}}

expect:
  - {variant: larger, that: p99 > 300% of before}
  - {variant: finer_chunks, that: p99 < 150% of before}
  - {variant: more_memory, that: p99 < 110% of before}

play:
  run.load: 10%..150%
