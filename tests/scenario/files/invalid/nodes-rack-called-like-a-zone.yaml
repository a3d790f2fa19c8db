# expect: 3: nodes: there is a zone a-rack-1 and a rack a-rack-1; must be different names; rename the zone
scenario: s
nodes: {app: {count: 2, zones: [a, a-rack-1]}, db: {count: 1, zones: a, racks: 1}}
network: {same_zone: {latency: 40us}}
services: {api: {nodes: [app, db], instances: 3, cpu: 5ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}}
