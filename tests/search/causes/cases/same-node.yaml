# Source: https://github.com/caos/orbos/issues/273
# Right: Both CoreDNS replicas are on one node, which reboots.
scenario: same-node
run: {duration: 1min, warmup: 5s, replications: 3}
nodes: {master: {count: 1, cores: 4}}
services: {web: {steps: [{call: coredns, timeout: 100ms, retry: {attempts: 2, server: another}}, {cpu: 3ms}]}, coredns: {nodes: master, instances: 2, cpu: 0.2ms}}
failures: {reboot: {at: 20s, crash: master-1, for: 20s}}
traffic: {users: {to: web, arrivals: poisson(50/s), slo: {latency: 300ms}}}
variants:
  planted: {}
  cured: {nodes: {master: {count: 2}}}
