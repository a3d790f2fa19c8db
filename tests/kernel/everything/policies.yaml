# Each balancing policy gets a source like this one.
scenario: policies
run: {duration: 3s, warmup: 0s, drain: 5s, record: all}
nodes: {host: {count: 4, zones: [a], cores: 1}}
network: {same_zone: {latency: exponential(1ms)}}
services:
  api: {nodes: host, instances: 4, cpu: exponential(2ms)}
traffic:
  users:
    to: api
    from: {zone: a}
    arrivals: poisson(40/s)
    key: zipf(100)
    timeout: 50ms
    retry: {attempts: 2}
failures:
  one dies: {at: 1s, crash: api-2, for: 500ms}
