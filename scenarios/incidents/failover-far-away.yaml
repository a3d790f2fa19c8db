# yaml-language-server: $schema=../schema.json
# Source: https://github.blog/2018-10-30-oct21-post-incident-analysis/. The 43 s are from there; the database is ours.
scenario: failover-far-away
title: The link between two coasts fails for 43 s, and the site is slow for the rest of the day
question: >-
  The application and the primary database are in the east, a replica is in the west. The east is cut off for 43 s. What
  do users see afterwards, and what is lost?
predict: A page makes eleven queries, and the coasts are 30 ms apart. Does automatic failover help here?
look_at: >-
  The failover is the outage. The west takes over without the east's last writes, and from then on every query crosses
  the country: a page takes a hundred times as long. A failover that waits longer than the partition loses nothing.
run: {duration: 5min, warmup: 30s, replications: 4, window: 5s}
nodes:
  east: {count: 4, zones: [east], cores: 8}
  db: {count: 2, zones: [east, west], cores: 16, disk: {fsync: 1ms}}
  third: {zones: [third]}
network: {same_zone: {latency: 0.2ms}, across_zones: {latency: 30ms}}
stores: {main: {postgres: {nodes: db, dcs_nodes: third}}}
services:
  app: {nodes: east, instances: 4, steps: [{repeat: {times: 10, steps: [{call: main.read}]}}, {call: main.write}],
        calls: {main: {timeout: 5s}}}
traffic: {users: {to: app, from: {zone: east}, arrivals: poisson(50/s), timeout: 10s}}
failures: {cable: {at: 90s, partition: [{zone: east}, {zone: [west, third]}], for: 43s}}
variants:
  quick: {}
  patient: {stores: {main: {postgres: {ttl: 2min, retry_timeout: 50s}}}}
expect:
  - {variant: quick, that: p50 > 600ms, after: 3min}
  - {variant: quick, that: lost > 100}
  - {variant: patient, that: p50 < 10ms and lost < 1}
