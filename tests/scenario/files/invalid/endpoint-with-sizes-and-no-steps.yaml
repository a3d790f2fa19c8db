# expect: 3: services.api.endpoints.read: the key steps is missing; write e.g. steps: [{cpu: 2ms}, {io: 5ms}]
scenario: s
services: {api: {endpoints: {read: {request: 2kB}}}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
