# expect: 4: traffic.users.on_timeout: has no effect, since no call ever times out; remove it, or add timeout: 250ms
scenario: s
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(9/s), on_timeout: cancel}}
