scenario: storefront
title: A storefront of eight services
question: Which service makes the storefront slow?
run: {duration: 10s, warmup: 2s, replications: 3}
defaults:
  calls: {timeout: 300ms}
services:
  gateway: {instances: 2, steps: [{cpu: 0.3ms}, {call: web}], calls: {web: {timeout: 1s}}}
  web:
    instances: 2
    steps: [{cpu: exponential(1ms)}, {parallel: [{call: catalog}, {call: recommend}]}, {call: cart}]
    calls: {recommend: {retry: {attempts: 2}}}
  catalog: {steps: [{cpu: exponential(1ms)}, {call: product}]}
  product: {io: exponential(5ms)}
  recommend: {concurrency: {threads: {workers: 2}}, io: 20ms}
  cart: {steps: [{cpu: exponential(1ms)}, {call: payment}]}
  payment: {steps: [{io: exponential(10ms)}, {call: orders}]}
  orders: {cpu: exponential(2ms)}
traffic:
  shoppers: {to: gateway, arrivals: poisson(110/s), timeout: 2s, slo: {latency: 300ms}}
