# expect: 4: services.web.calls.db.cache.local.entries: got 0; must be an integer from 1 to 10,000,000; write e.g. …
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 0}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s), key: uniform(9)}
