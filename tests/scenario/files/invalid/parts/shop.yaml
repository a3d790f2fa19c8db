scenario: shop
services:
  api: {cpu: 5ms}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
