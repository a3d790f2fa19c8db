# expect: 3: services.api.request: got 200, which has no unit; write 200B or 200kB
scenario: s
services: {api: {cpu: 5ms, request: 200}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
