# yaml-language-server: $schema=../schema.json
scenario: three-nines
title: One zone, three zones or two regions
question: >-
  A shop may be down for 43 minutes a month, which is 99.9 %. Hosts, zones, regions and its payment provider fail. Does
  it need one zone, three zones or two regions, and what does each design cost?
predict: >-
  A zone is down for 4 h in 180 days, a region for 4 h in 720 days, and the provider for 15 min in 30 days. How many
  minutes a month does each of them cost, and which design survives which? A failover of the database takes half a
  minute. Does it matter? All fault rates and prices are assumptions: replace them with your own.
look_at: >-
  Look at the error budget. In one zone, the zone costs 40 min a month, the region 10 min and the provider 15 min. That
  is 65 min, or 99.85 %. Three zones leave 25 min on the same machines, and meet the objective. A second region leaves
  the provider's 15 min, and raises the cost from 580 to 960 USD. Failovers add only seconds a month. Even with two
  regions, one month in ten misses the objective, because the provider's outages are not spread evenly. The simulated
  runs last a minute, and meet none of these faults.

run: {duration: 1min, replications: 3}

network:
  regions: {east: [a, b, c]}
  across_zones: {latency: 1ms}

nodes:
  app: {count: 3, zones: [a, b, c], cores: 2}
  data: {count: 2, zones: [a, b], cores: 2}

stores: {orders: {postgres@17: {nodes: data}}}         # a primary and an asynchronous replica
services:
  shop:
    nodes: app
    instances: 3
    steps: [{cpu: exponential(20ms)}, {call: payments}, {call: orders.write}]
  payments: {provider: true, io: 100ms}

traffic:
  users:
    to: shop
    from: {region: east}
    arrivals: poisson(10/s)
    timeout: 2s
    retry: {attempts: 3, server: another}
    slo: {availability: 99.9%, per: 30d}

failures:
  a host fails: {crash: [app-*, data-*], mtbf: exponential(180d), mttr: exponential(30min)}
  a zone fails: {outage: [{zone: a}, {zone: b}, {zone: c}], mtbf: exponential(180d), mttr: exponential(4h)}
  a region fails: {outage: {region: east}, mtbf: exponential(720d), mttr: exponential(4h)}
  payments are down: {errors: payments, mtbf: exponential(30d), mttr: exponential(15min)}

prices: {currency: USD, nodes: {app: 60/month, data: 200/month}}

variants:
  one_zone:
    network.regions.east: [a]
    nodes: {app: {zones: [a]}, data: {zones: [a]}}
    failures.a zone fails.outage: {zone: a}
  three_zones: {}
  two_regions:                                         # the west is idle until DNS sends the users there
    network: {regions: {west: [d, e, f]}, across_regions: {latency: 35ms}}
    nodes: {app: {count: 6, zones: [a, b, c, d, e, f]}, data: {count: 3, zones: [a, b, d]}}
    services.shop.instances: 6
    stores.orders.postgres@17.replicas: 2
    failures:
      a zone fails: {outage: [{zone: a}, {zone: b}, {zone: c}, {zone: d}, {zone: e}, {zone: f}]}
      a region fails: {outage: [{region: east}, {region: west}]}

expect:
  - {variant: one_zone, that: availability < 99.9%}
  - {variant: three_zones, that: availability >= 99.9%}
  - {variant: two_regions, that: availability >= 99.95%}
