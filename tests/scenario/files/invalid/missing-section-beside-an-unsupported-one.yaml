# expect: 3: the key traffic is missing; write e.g. traffic: {users: {to: api, arrivals: poisson(100/s)}}
# expect: 4: sweep: sweep is not supported yet; allowed here: …; remove it
scenario: s
sweep: {rate: [1, 2]}
services:
  api: {cpu: 5ms}
