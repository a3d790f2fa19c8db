# expect: 4: services.ledger.steps[0].guard: the key fencing is missing; write e.g. fencing: true
scenario: s
services:
  ledger: {steps: [{guard: {resource: ledger}}]}
traffic:
  users: {to: ledger, arrivals: poisson(1/s)}
