# expect: 4: services.web.calls.db.cache.local: got entries and memory; must be one of them; write e.g. …
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 9, memory: 1MB}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(9)}
