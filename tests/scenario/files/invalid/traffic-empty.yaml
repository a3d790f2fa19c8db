# expect: 5: traffic: got an empty mapping; must have at least one entry; write e.g. traffic: {users: {to: api, arrivals: poisson(100/s)}}
scenario: s
services:
  api: {cpu: 5ms}
traffic: {}
