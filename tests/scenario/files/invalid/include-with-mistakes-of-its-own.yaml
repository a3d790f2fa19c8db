# expect: 6: traffic.users.to: got the unknown service apy; must be one of api or db; did you mean api?
# expect: parts/wrong.yaml:2: services.api.cpu: got 5, which has no unit; write 5ms or 5s
# expect: parts/wrong.yaml:3: services.db.instnaces: unknown key instnaces; allowed here: …; did you mean instances?
include: parts/wrong.yaml
scenario: s
traffic: {users: {to: apy, arrivals: poisson(1/s)}}
