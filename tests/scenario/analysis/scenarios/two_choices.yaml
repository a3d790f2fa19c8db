# Power of two choices on unequal nodes: two of three draws meet a small node, one of two only small ones.
scenario: two_choices
nodes: {big: {cores: 4}, small: {count: 3, cores: 1}}
services:
  api: {nodes: [big, small], instances: 4, cpu: exponential(2ms)}
traffic: {users: {to: api, arrivals: poisson(100/s), balance: power_of_two}}
