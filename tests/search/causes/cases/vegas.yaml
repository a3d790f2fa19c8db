# Right: The vegas limit mistakes varied latency for queueing and sheds at an idle server.
scenario: vegas
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {steps: [{call: api}]}, api: {limit: vegas, io: {lognormal: {mean: 200ms, cv: 1}}}}
traffic: {users: {to: web, arrivals: poisson(60/s), slo: {latency: 3s}}}
variants:
  planted: {}
  cured: {services: {api: {limit: null}}}
