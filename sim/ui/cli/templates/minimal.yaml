# yaml-language-server: $schema=schema.json
scenario: minimal
title: One server and its queue

run: {duration: 2min, warmup: 20s, replications: 5}   # simulated time; each replication has its own random numbers

services:
  api:
    concurrency: {threads: {workers: 1}}   # or goroutines, or event_loop; more instances: 2
    cpu: exponential(8ms)                  # CPU time per request; also io: for waiting, fail: for errors

traffic:
  users:
    to: api
    arrivals: poisson(100/s)               # requests come whether or not the last one is answered
    slo: {latency: 100ms}

variants:                                  # each changes the file above; the first is what others are compared with
  now: {}
  more_traffic: {traffic: {users: {arrivals: poisson(120/s)}}}
