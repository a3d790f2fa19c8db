# expect: 4: services.web.calls.db.cache: has no effect, since every request has a unique key; write e.g. key: zipf(10000) in traffic, or remove it
scenario: s
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: {entries: 9}}}}}
  db: {io: 1ms}
traffic:
  users: {to: web, arrivals: poisson(10/s)}
