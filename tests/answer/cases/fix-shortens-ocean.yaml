# Expected: put api and db in one region
scenario: far-database
run: {duration: 2min, replications: 3}
nodes: {app: {zones: [us-1], cores: 2}, data: {zones: [asia-1], cores: 2}}
network: {regions: {us: [us-1], asia: [asia-1]}, across_regions: {latency: 110ms}}
stores: {db: {postgres: {nodes: data, replicas: 0}}}
services:
  api: {nodes: app, steps: [{cpu: 5ms}, {call: db.write}]}
traffic: {users: {to: api, arrivals: poisson(2/s), slo: {latency: 100ms}}}
