# resolves: {i.node for i in variant('apart').services[0].instances} == {'spare-1', 'spare-2'}
scenario: s
nodes: {app: {}, spare: {count: 2}}
services:
  api: {nodes: app, instances: 2, cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  together: {}
  apart: {services: {api: {nodes: spare}}}
