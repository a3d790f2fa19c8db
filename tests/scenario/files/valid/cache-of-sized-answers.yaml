# resolves: variant('baseline').services[1].endpoints[0].response_bytes == 10000
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {memory: 1MB}}}}}
  db: {io: 1ms, response: 10kB}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(999)}
