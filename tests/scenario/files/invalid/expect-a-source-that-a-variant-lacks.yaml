# expect: 7: expect[0]: got the unknown source robots; must be users (in variant plain)
scenario: s
services: {api: {cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
variants: {plain: {}, more: {traffic: {robots: {to: api, arrivals: poisson(9/s)}}}}
expect:
  - robots.p99 < 1s
