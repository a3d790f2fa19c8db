# Cause: The health checks of 6 proxies call an expensive endpoint and take most of the CPU of api.
scenario: costly-health-check
services:
  proxy: {instances: 6, steps: [{call: api.main}], calls: {api: {health: {haproxy: {interval: 500ms, timeout: 5s, endpoint: status}}}}}
  api: {endpoints: {main: [{cpu: 15ms}], status: [{cpu: 100ms}]}}
traffic: {users: {to: proxy, arrivals: poisson(25/s), slo: {latency: 120ms}}}
run: {duration: 40s, warmup: 4s, replications: 3}
