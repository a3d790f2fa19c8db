# expect: 3: services.api.request: got 0B; must be a size from 1B to 1000TB; write e.g. request: 2kB
scenario: s
services: {api: {cpu: 5ms, request: 0B}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
