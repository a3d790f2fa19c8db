# Right: api runs out of workers, but its autoscaler watches CPU, which stays low, so it never scales.
scenario: hpa-wrong-metric
services: {api: {instances: 2, concurrency: {threads: {workers: 8, queue: 20}}, cores: 1, cpu: 1ms, io: 400ms, autoscale: {kubernetes: {min: 2, max: 10, cpu: 60%}}}}
traffic: {users: {to: api, arrivals: {ramp: {from: 15/s, to: 55/s, over: 90s}}, slo: {latency: 800ms}}}
run: {duration: 2min, replications: 3}
variants:
  planted: {}
  cured: {services: {api: {autoscale: {kubernetes: {cpu: null, workers: 40%}}}}}
