# expect: 8: balance: unknown key balance; allowed here: …; did you mean defaults.calls.balance?
scenario: s
services:
  web: {steps: [{call: api}]}
  api: {cpu: 5ms}
traffic:
  users: {to: web, arrivals: poisson(100/s)}
balance: random
