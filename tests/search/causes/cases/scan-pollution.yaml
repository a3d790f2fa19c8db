# Right: A scanner's unique keys flush the users' entries from the LRU cache.
scenario: scan-pollution
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 80}}}}}, db: {io: 80ms}}
traffic: {scan: {to: web, arrivals: poisson(70/s), key: uniform(1000000)}, users: {to: web, arrivals: poisson(40/s), key: uniform(40), slo: {latency: 50ms}}}
variants:
  planted: {}
  cured: {services: {web: {calls: {db: {cache: {local: {evict: sieve}}}}}}}
