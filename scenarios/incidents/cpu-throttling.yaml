# yaml-language-server: $schema=../schema.json
# Source: https://github.com/golang/go/issues/33803
scenario: cpu-throttling
title: A container that is mostly idle, and throttled
question: A Go service may use 4 of its node's 32 cores, and uses less than one. Why do some requests of 2 ms take 50 ms?
predict: >-
  About once a second its garbage collector needs 400 ms of CPU time, on as many cores as Go thinks it has. The limit
  allows 400 ms in each 100 ms. How soon do 32 cores use that up? What can a request do then?
look_at: >-
  They use it up in 12.5 ms, and Linux throttles the container for the rest of the period. With GOMAXPROCS=4, which Go
  1.25 chooses by default, it can never exceed its quota: a request waits for one slice of 10 ms at most.

run: {duration: 3min, warmup: 5s, replications: 5, seed: 7}
nodes: {big: {cores: 32}}
services:
  api:
    nodes: big
    cores: {limit: 4}
    scheduler: go@1.24
    endpoints: {page: [{cpu: 2ms}], collect: [{parallel: {times: 32, of: [{cpu: 12.5ms}]}}]}
traffic:
  users: {to: api.page, arrivals: poisson(200/s)}
  garbage: {to: api.collect, arrivals: constant(0.97/s)}
variants:
  gomaxprocs_32: {}
  gomaxprocs_4: {services: {api: {scheduler: go@1.25, endpoints: {collect: [{parallel: {times: 4, of: [{cpu: 100ms}]}}]}}}}
  no_limit: {services: {api: {cores: 32}}}
expect:
  - {variant: gomaxprocs_32, that: users.p99 > 30ms and throttled > 1%}
  - {variant: gomaxprocs_4, that: users.p99 < 50% of gomaxprocs_32}
