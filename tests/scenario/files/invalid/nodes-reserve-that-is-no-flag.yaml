# expect: 3: nodes.us.reserve: got maybe; must be true or false; write e.g. reserve: true
scenario: s
nodes: {eu: {}, us: {reserve: maybe}}
services: {api: {nodes: [eu, us], instances: 2, io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
