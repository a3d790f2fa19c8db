# expect: 9: failures.b fails.crash[1]: has no effect, since nothing runs on app-2; name another node, or remove it
scenario: s
nodes: {app: {count: 2}}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
failures:
  b fails: {at: 9s, crash: [app-1, app-2]}
