# Right: The autoscaler is capped at max 2, too few for the load.
scenario: hpa-max
services:
  api:
    instances: 2
    cores: 1
    cpu: exponential(20ms)
    autoscale:
      kubernetes: {min: 2, max: 2, cpu: 60%}
traffic:
  users:
    to: api
    arrivals:
      ramp: {from: 70/s, to: 115/s, over: 35s}
    timeout: 2s
    on_timeout: cancel
    slo: {latency: 500ms}
run: {duration: 40s, warmup: 5s, replications: 3}
