# Redis' machine reboots in 12 s. redis-py 8's defaults, or short timeouts without retries?
scenario: redis-reboot
run: {duration: 40s, warmup: 2s, replications: 10}
nodes: {app: {zones: [a]}, data: {zones: [a]}}
stores: {hot: {redis: {nodes: data}}}
services: {api: {nodes: app, steps: [{call: hot.get}], calls: {hot: {profile: redis-py}}}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
failures: {dies: {at: 10s, crash: data-1, for: 12s}}
variants:
  a: {}
  b: {services.api.calls.hot: {timeout: 250ms, retry: none}}
