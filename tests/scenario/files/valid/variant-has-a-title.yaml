# resolves: m.title == 'The old way' and variant('new').title == 'The new way'
scenario: s
title: The old way
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
variants:
  old: {}
  new: {title: The new way, services: {api: {instances: 2}}}
