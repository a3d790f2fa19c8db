# Right: Backup transfers fill the link that api calls use, which sends one message at a time.
scenario: shared-link
nodes: {near: {zones: [a], cores: 4}, far: {zones: [b], cores: 4}}
network: {across_zones: {latency: 1ms, bandwidth: 100Mbps, sharing: first_come}}
services:
  web: {nodes: near, steps: [{cpu: 1ms}, {call: api}]}
  api: {nodes: far, cpu: 1ms}
  backup: {nodes: near, steps: [{call: blob}]}
  blob: {nodes: far, io: 1ms, request: 3MB}
traffic:
  users: {to: web, arrivals: poisson(50/s), slo: {latency: 100ms}}
  cron: {to: backup, arrivals: poisson(2/s)}
variants:
  planted: {}
  cured: {services: {blob: {nodes: near}}}
run: {duration: 40s, warmup: 5s, replications: 3}
