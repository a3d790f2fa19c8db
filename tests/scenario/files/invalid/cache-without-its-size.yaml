# expect: 4: services.web.calls.db.cache.local: local needs entries or memory; write e.g. …
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {ttl: 1min}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(9)}
