# expect: 4: services.api.request: has no effect, since no link has a latency, a bandwidth or a loss; give a link one of these, or remove it
# expect: 4: services.api.endpoints.read.response: has no effect, since no link has a latency, a bandwidth or a loss; give a link one of these, or remove it
scenario: s
services: {api: {request: 2kB, endpoints: {read: {response: 5kB, steps: [{cpu: 5ms}]}}}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
