# yaml-language-server: $schema=../schema.json
scenario: zones
title: Six hosts in one, two or three zones
question: >-
  Three of six hosts can carry the load. Hosts die at random, and sometimes a whole zone does. How available is the
  service with all hosts in one zone, in two, or in three?
predict: >-
  A host runs for 60 days and is then down for 12 hours; a zone runs for 180 days and is down for 6 hours. If only hosts
  died, fewer than three of six would be up for 0.2 s a month. Now put all six in one zone, three in each of two zones,
  or two in each of three. For how many minutes a month are fewer than three up?
look_at: >-
  The k-of-n formula says 60, 3 and 0.3 min a month, and dsim states zones --variant NAME agrees. With two zones, an
  outage leaves just the three hosts that are needed, and none of them may be down; with three zones it leaves four.
  The error budget counts failed requests instead, and has about 60, 3 and 1 min. Two effects change the figures. Two
  hosts still serve about 70 % of the load, so a shortage costs less than the formula says. But callers keep trying dead
  hosts, so a few requests fail even while enough hosts are up. With three zones, that is most of the downtime.

run: {duration: 2min, warmup: 20s, replications: 5, seed: 5}

nodes:
  app: {count: 6, zones: [a, b, c], cores: 1}

services:
  api:
    nodes: app
    instances: 6
    concurrency: {threads: {workers: 4, queue: 4}}     # a full host sheds load; callers retry
    cpu: {lognormal: {mean: 100ms, cv: 0.5}}           # 10/s on each host

traffic:
  users:
    to: api
    arrivals: poisson(24/s)
    balance: least_outstanding                         # avoids dead hosts: they have many requests in flight
    timeout: 800ms
    retry: {attempts: 4}
    slo: {availability: 99.99%, per: 30d}

failures:                                              # the rates are assumptions
  hosts die: {crash: [app-1, app-2, app-3, app-4, app-5, app-6], mtbf: exponential(60d), mttr: exponential(12h)}
  zones go dark: {outage: [{zone: a}, {zone: b}, {zone: c}], mtbf: exponential(180d), mttr: exponential(6h)}

variants:
  one_zone: {nodes: {app: {zones: [a]}}, failures: {zones go dark: {outage: {zone: a}}}}
  two_zones: {nodes: {app: {zones: [a, b]}}, failures: {zones go dark: {outage: [{zone: a}, {zone: b}]}}}
  three_zones: {}

expect:
  - {variant: one_zone, that: availability < 99.9%}
  - {variant: three_zones, that: availability > 99.99%}
