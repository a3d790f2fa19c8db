# resolves: names(m.services) == ['on', 'no']
# resolves: step('on').policy.retry.on == ('timeout',)
scenario: yes
services:
  on: {steps: [{call: no, retry: {attempts: 2, on: [timeout]}}]}
  no: {io: 5ms}
traffic:
  y: {to: on, arrivals: poisson(9/s)}
