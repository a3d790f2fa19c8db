# Right: A backup reads from the slow disk on which ledger syncs; each of its blocks takes 250 ms.
scenario: backup-disk
run: {duration: 1min, warmup: 5s, replications: 3}
nodes: {box: {cores: 4, disk: {throughput: 4MB/s, fsync: 2ms}}, other: {disk: {throughput: 4MB/s}}}
services: {ledger: {nodes: box, steps: [{cpu: 1ms}, {disk: sync}]}, backup: {nodes: box, steps: [{disk: 4MB}]}}
traffic: {cron: {to: backup, arrivals: {every: {period: 8s}}}, users: {to: ledger, arrivals: poisson(50/s), slo: {latency: 100ms}}}
variants:
  planted: {}
  cured: {services: {backup: {nodes: other}}}
