# Right: A rolling restart moves on before the instances have booted.
scenario: fast-restart
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: api, retry: nginx}]}, api: {instances: 3, cpu: 2ms, start: {boot: 12s}}}
failures: {deploy: {at: 10s, rolling_restart: api, every: 2s}}
traffic: {users: {to: web, arrivals: poisson(50/s), key: uniform(150), slo: {latency: 300ms}}}
design: {choices: [failures.deploy.every]}
