# expect: 7: traffic.users.cache: got shared, which only services can use; write it under calls: of a service
scenario: s
stores: {hot: {redis: {memory: 100MB}}}
services:
  api: {steps: [{call: hot.get}]}
traffic:
  users: {to: api, arrivals: poisson(100/s), key: zipf(100), cache: {shared: {in: hot}}}
