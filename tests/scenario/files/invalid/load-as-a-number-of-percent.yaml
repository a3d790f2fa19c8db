# expect: 3: run.load: got 5, which has no unit; write 5% or 500%
scenario: load
run: {load: 5}
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(9/s)}}
