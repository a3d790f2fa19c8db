scenario: supermarket
title: A thousand servers; each request joins the shortest of d random queues
description: >-
  It starts empty. In the fluid limit what is then missing has shrunk to less than 0.03 % of the number in the system after
  the warm-up of 200 services, at loads up to 0.95.
run: {duration: 800s, warmup: 200s, seed: 1}
services:
  shop: {instances: 1000, concurrency: {threads: {workers: 1}}, cpu: exponential(1s)}
traffic:
  users: {to: shop, arrivals: poisson(900/s), balance: {power_of_two: {choices: 2}}}
