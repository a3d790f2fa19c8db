# Right: A leak in logger fills the node's memory, and the largest instance, api, is killed. The added latency is a decoy.
scenario: node-oom
run: {duration: 1min, warmup: 5s, replications: 3}
nodes: {box: {cores: 4, memory: 4GB}}
services: {api: {nodes: box, cpu: 3ms, memory: {base: 2.5GB}, start: {boot: 5s}}, logger: {nodes: box, cpu: 1ms, memory: {base: 200MB}}}
failures: {leak: {at: 20s, memory_pressure: logger-1, bytes: 1.6GB, for: 15s}, jitter: {at: 18s, latency: 2ms, for: 20s}}
traffic: {users: {to: api, arrivals: poisson(40/s), slo: {latency: 200ms}}}
variants:
  planted: {}
  cured: {nodes: {box: {memory: 8GB}}}
