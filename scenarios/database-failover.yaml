# yaml-language-server: $schema=schema.json
scenario: database-failover
title: What a synchronous replica costs, and what it saves
question: >-
  A database has its primary in Europe and a replica in the United States. After 4 min Europe is partitioned from the
  rest of the world for a minute. Its own clients still reach the primary. Should each write wait until the replica has
  it?
predict: >-
  A message across the ocean takes 40 ms, a flush to disk 1 ms. How long does a write take in normal times, with and
  without the replica? The primary must renew its lock in a third site every 10 s. When it cannot, it tries for 10 s
  more, and then stops. How many of the 100 writes a second are lost? And how many if its machine dies instead?
look_at: >-
  Look at p50, and at the lost writes. An asynchronous write takes 1.6 ms: one flush and a short hop. A synchronous one
  takes 82.6 ms: a round trip of 80 ms and a second flush. Once cut off, the asynchronous primary runs for 10 to 20 s,
  and acknowledges some 1,500 unreplicated writes. The replica takes over when the lock has expired, and they are gone.
  Synchronous writes wait instead, their clients time out, and no acknowledged write is lost. If only the machine dies,
  nothing is lost either way, because each write is sent to the replica as soon as it is on disk. Timers are those of
  Patroni 4.1 and its HAProxy.

run: {duration: 6min, warmup: 10s, drain: 5s, replications: 6, seed: 17}

nodes:
  eu: {zones: [eu], disk: {fsync: 1ms}}
  us: {zones: [us], disk: {fsync: 1ms}}
  third: {zones: [third]}

network:
  same_zone: {latency: 0.25ms}
  across_zones: {latency: 40ms}

stores:
  orders: {postgres@17: {nodes: [eu, us], dcs_nodes: third}}   # the first server, in eu, is the primary

traffic:
  shoppers: {to: orders.write, from: {zone: eu}, arrivals: poisson(100/s), timeout: 1s}

failures:
  europe is cut off: {at: 4min, for: 1min, partition: [{zone: eu}, {zone: [us, third]}]}

variants:
  asynchronous: {}
  synchronous: {stores: {orders: {postgres@17: {synchronous: on}}}}
  # The old primary returns as a replica, which the clients do not notice.
  machine_dies: {failures: {europe is cut off: null, the primary dies: {at: 4min, for: 1min, crash: eu-1}}}

expect:
  - {variant: asynchronous, that: p50 < 2ms, before: 4min}
  - {variant: synchronous, that: p50 > 80ms, before: 4min}
  - {variant: asynchronous, that: lost > 1000}
  - {variant: synchronous, that: lost < 1}
  - {variant: machine_dies, that: lost < 1}
