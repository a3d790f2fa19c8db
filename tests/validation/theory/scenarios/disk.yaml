# One disk, two processes on its node; the law of its flush comes from the test. The processes take no time themselves.
scenario: disk
run: {duration: 200s, warmup: 20s}
nodes:
  machine: {disk: {fsync: exponential(8ms)}}
services:
  log: {nodes: machine, instances: 2, steps: [{disk: sync}]}
traffic:
  users: {to: log, arrivals: poisson(80/s)}
