# expect: 3: nodes.us.reserve: has no effect, since no client learns that the other instances are dead; write e.g. health: haproxy@2.6 in its calls, or add a registry
scenario: s
nodes: {eu: {}, us: {reserve: true}}
services: {api: {nodes: [eu, us], instances: 2, cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
