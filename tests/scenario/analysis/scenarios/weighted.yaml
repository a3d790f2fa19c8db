# Two nodes of unequal size and speed, and weights that do not quite fit them: the small one is full first.
scenario: weighted
nodes: {big: {cores: 4}, small: {cores: 2, speed: 0.5}}
services:
  api: {nodes: [big, small], instances: 2, cpu: exponential(2ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s), balance: {weighted_round_robin: {weights: [3, 1]}}}
