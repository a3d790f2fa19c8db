# expect: 2: the key traffic is missing; write e.g. traffic: {users: {to: api, arrivals: poisson(100/s)}}
scenario: s
services:
  api: {cpu: exponential(5ms)}
