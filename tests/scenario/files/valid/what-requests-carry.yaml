# resolves: source('one').priorities == ((3, 1.0),) and source('one').labels == ('beta',)
# resolves: source('mix').priorities == ((0, approx(0.9)), (-2, approx(0.1))) and source('mix').labels == ('mobile', 'beta')
# resolves: source('plain').priorities == ((0, 1.0),) and source('plain').policy.deadline_s is None
# resolves: source('one').policy.deadline_s == 1.0
# resolves: steps('api')[0].policy.deadline_s == 0.5 and steps('api')[1].policy.deadline_s is None
scenario: s
defaults: {calls: {deadline: 500ms}}
services:
  api: {steps: [{call: db}, {call: db, deadline: none}]}
  db: {io: 5ms}
traffic:
  one: {to: api, arrivals: poisson(9/s), priority: 3, labels: beta, deadline: 1s}
  mix: {to: api, arrivals: poisson(9/s), priority: {0: 90%, -2: 10%}, labels: [mobile, beta]}
  plain: {to: api, arrivals: poisson(9/s)}
