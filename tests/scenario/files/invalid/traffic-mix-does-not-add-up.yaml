# expect: 6: traffic.users.to: got weights that add up to 110%; must add up to 100%; lower some of them
scenario: s
services:
  api: {endpoints: {a: [{cpu: 1ms}], b: [{cpu: 2ms}]}}
traffic:
  users: {to: {api.a: 90%, api.b: 20%}, arrivals: poisson(9/s)}
