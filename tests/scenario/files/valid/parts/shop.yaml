scenario: shop
title: The shop as it is
run: {duration: 30s}
nodes: {app: {count: 2, zones: [a, b]}}
services:
  api: {nodes: app, instances: 2, steps: [{cpu: 1ms}, {call: db}]}
  db: {nodes: app, io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  app 2 dies: {at: 10s, crash: app-2, for: 5s}
