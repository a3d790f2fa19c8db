# resolves: len({e.claims[0].metric for e in scenario.expectations}) == 13
# resolves: [e.claims[0].limit for e in scenario.expectations[:3]] == [90.0, 80.0, 100.0]
# resolves: {e.claims[0].op for e in scenario.expectations} == {'<', '<=', '>', '>='}
scenario: s
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s), slo: {latency: 50ms}}
expect:
  - throughput >= 90/s
  - goodput > 80/s
  - offered <= 6k/min
  - mean < 10ms
  - p50<6ms
  - p95 < 20ms
  - p99 < 0.05s
  - p999 < 1s
  - p50_ok < 6ms
  - p95_ok < 20ms
  - p99_ok < 50ms
  - p999_ok < 1s
  - users.availability > 99%
