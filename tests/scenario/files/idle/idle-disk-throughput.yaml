# expect: 3: nodes.app.disk.throughput: has no effect, since no disk step on app moves bytes; remove it, or write e.g. {disk: 4kB}
scenario: s
nodes: {app: {disk: {throughput: 1MB/s, fsync: 1ms}}}
services: {api: {nodes: app, steps: [{cpu: 1ms}, {disk: sync}]}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
