# expect: 4: services.default: got default, which means every callee under `calls:`; rename the service
scenario: s
services:
  default: {cpu: 5ms}
traffic:
  users: {to: default, arrivals: poisson(9/s)}
