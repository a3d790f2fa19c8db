# expect: 3: services.api.endpoints.read.size: unknown key size; allowed here: steps, request, response; remove it or correct its name
scenario: s
services: {api: {endpoints: {read: {size: 2kB, steps: []}}}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
