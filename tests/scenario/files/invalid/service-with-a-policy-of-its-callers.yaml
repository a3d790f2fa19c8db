# expect: 5: services.api.breaker: unknown key breaker; allowed here: …; put it where the calls are made: calls: {NAME: {breaker: …}} in a caller, or in traffic
scenario: s
services:
  web: {steps: [{call: api}]}
  api: {cpu: 5ms, breaker: polly}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
