# Source: https://github.com/aptible/docker-nginx/pull/131
# Right: nginx's max_fails=1 marks a server down for 10 s after one rare timeout; with both down, all requests fail.
scenario: max-fails
run: {duration: 1min, warmup: 5s, replications: 3}
services: {nginx: {steps: [{call: app}], calls: {app: {timeout: 1s, balance: nginx_round_robin}}}, app: {instances: 2, io: {bimodal: {low: 20ms, high: 3s, share: 0.5%}}}}
traffic: {users: {to: nginx, arrivals: poisson(60/s), slo: {latency: 300ms}}}
variants:
  planted: {}
  cured: {services: {nginx: {calls: {app: {balance: {nginx_round_robin: {max_fails: 0}}}}}}}
