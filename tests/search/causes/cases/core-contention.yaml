# Cause: Contention between the 16 cores of jvm multiplies its CPU time.
scenario: core-contention
services:
  web: {steps: [{call: jvm}]}
  jvm: {cores: 16, cpu: exponential(20ms), core_contention: {each: 0.4, above: 2}}
traffic: {users: {to: web, arrivals: {closed: {users: 20, think: exponential(500ms)}}, slo: {latency: 200ms}}}
run: {duration: 40s, warmup: 4s, replications: 3}
