# expect: 3: services.api: has a disk step, but its hosts have no disks; write nodes: app, and app: {disk: {access: 100us, throughput: 500MB/s, fsync: exponential(2ms)}} in nodes
scenario: s
services: {api: {steps: [{cpu: 1ms}, {disk: 4kB}]}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
