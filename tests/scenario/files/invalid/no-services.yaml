# expect: 2: the key services is missing; write e.g. services: {api: {cpu: exponential(8ms)}}
scenario: s
traffic:
  users: {to: api, arrivals: poisson(100/s)}
