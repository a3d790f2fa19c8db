# yaml-language-server: $schema=../schema.json
scenario: two-regions
title: Two regions, both active or one in reserve
question: A whole region dies. Is it better if both regions serve users, or if one is on standby?
predict: >-
  Europe has 60 % of the users, and the database's primary. All its machines die after a minute. DNS checks them every
  10 s, three failures count, and users cache a record for up to 30 s. How long do users see errors, and which users?
  What does a standby cost in normal times?
look_at: >-
  The third check fails 32 to 42 s after the crash, and users move in the 30 s after that. So errors last 52 s on
  average, and 72 s at most. With both regions active, 60 % of the users see them, and Americans just cannot buy for
  half a minute, until their replica is the primary. With a standby, all users see them, and Americans wait 80 ms longer
  for each request in normal times. The other region takes all load: 400/s × 8 ms = 3.2 cores. With 2 cores it stays
  overloaded. No purchase is lost, since each reaches the replica 40 ms later. Synchronous commits would make each
  purchase 80 ms slower; they help when a region is cut off instead of dead.

run: {duration: 4min, warmup: 10s, replications: 8}
nodes:
  eu: {count: 2, zones: [eu-1, eu-2], cores: 2}
  us: {count: 2, zones: [us-1, us-2], cores: 2}
  db: {count: 2, zones: [eu-1, us-1], disk: {fsync: 1ms}}
network:
  regions: {eu: [eu-1, eu-2], us: [us-1, us-2]}
  across_zones: {latency: 1ms}
  across_regions: {latency: 40ms}

registry: {dns: {ttl: 30s, health: {route53@2024: {interval: 10s}}}}
stores: {orders: {postgres@17: {nodes: db}}}
services:
  shop:
    nodes: [eu, us]
    instances: 4
    endpoints:
      browse: [{cpu: exponential(8ms)}]
      buy: [{cpu: exponential(8ms)}, {call: orders.write, timeout: 500ms}]

traffic:
  users:
    to: {shop.browse: 90%, shop.buy: 10%}
    from: {region: {eu: 60%, us: 40%}}
    arrivals: poisson(400/s)
    timeout: 1s

failures: {europe dies: {at: 1min, outage: {region: eu}}}

variants:
  both_active: {}
  reserve: {nodes: {us: {reserve: true}}}
  too_small: {nodes: {us: {cores: 1}}}

expect:
  - {variant: reserve, that: mean > 250% of both_active, before: 1min}
  - {variant: both_active, that: availability > 99% and lost < 1, after: 135s}
  - {variant: reserve, that: availability > 99%, after: 135s}
  - {variant: too_small, that: availability < 50%, after: 135s}

play:
  run.load: 50%..200%
  DNS answers last: {registry.dns.ttl: 5s..2min}
  Between regions: {network.across_regions.latency: 10ms..200ms}
