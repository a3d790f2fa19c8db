# expect: 4: traffic.users.from.region: got the unknown region eu; there is no region; write regions: {eu: [a, b], us: [c]} in network
scenario: s
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, from: {region: eu}, arrivals: poisson(100/s)}}
