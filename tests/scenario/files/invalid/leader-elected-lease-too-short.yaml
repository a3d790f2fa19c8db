# expect: 3: stores.locks: api asks for a lease of 2s to elect its leader; must be at least 10s, as consul demands
scenario: s
stores: {locks: consul}
services: {api: {instances: 3, cpu: 1ms, leader_elected: {store: locks, lease: 2s}}}
traffic: {users: {to: api, arrivals: poisson(1/s)}}
