# expect: 3: nodes.us.reserve: has no effect, since no service has instances here and on nodes that are not in reserve; remove it, or add some
scenario: s
nodes: {eu: {}, us: {reserve: true}}
services: {api: {nodes: eu, cpu: 5ms}, log: {nodes: us, cpu: 5ms}}
traffic: {users: {to: {api: 1, log: 1}, health: haproxy@2.6, arrivals: poisson(100/s)}}
