scenario: queue-at-caller
title: A service with room for everybody, whose callers limit themselves
run: {duration: 4000s, warmup: 400s, seed: 1}
services:
  five: {io: exponential(1s)}
  ten_at_10: {io: exponential(1s)}
  one_of_10: {io: exponential(1s)}
  four_of_10: {io: exponential(1s)}
  two_of_4: {io: exponential(1s)}
  behind_proxy: {instances: 4, io: exponential(1s)}
traffic:
  five: {to: five, arrivals: poisson(4/s), limit: {fixed: {concurrent: 5}}}
  ten_at_10: {to: ten_at_10, arrivals: poisson(10/s), limit: {fixed: {concurrent: 10}}}
  one_of_10: {to: one_of_10, arrivals: poisson(1.2/s), limit: {fixed: {concurrent: 1, queue: 9}}}
  four_of_10: {to: four_of_10, arrivals: poisson(3.2/s), limit: {fixed: {concurrent: 4, queue: 6}}}
  two_of_4: {to: two_of_4, arrivals: poisson(2/s), limit: {fixed: {concurrent: 2, queue: 2}}}
  behind_proxy: {to: behind_proxy, arrivals: poisson(3.2/s), balance: random, limit: {haproxy: {maxconn: 1}}}
