# expect: 7: services.api.steps[0].locality: has no effect, since only the primary of orders answers write; remove it
scenario: s
nodes: {db: {count: 2, zones: [a, b]}}
network: {across_zones: {latency: 1ms}}
stores: {orders: {postgres: {nodes: db}}}
services:
  api: {steps: [{call: orders.write, locality: envoy}]}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
