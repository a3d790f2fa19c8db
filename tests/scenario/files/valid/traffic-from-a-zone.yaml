# resolves: source('users').zone == 'a'
scenario: s
nodes: {app: {zones: [a]}}
services:
  api: {nodes: app, cpu: 5ms}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(9/s)}
