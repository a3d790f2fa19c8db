scenario: channels
title: Two stages with a channel between them, and a handler that refuses what does not fit
run: {duration: 150s, warmup: 2s, replications: 20, seed: 41}
nodes: {machine: {cores: 8}}
services:
  image:
    nodes: machine
    channels: {jobs: {buffer: 3}, next: {buffer: 0}}
    workers:
      first: {range: jobs, steps: [{io: exponential(10ms)}, {send: next}]}
      second: {range: next, steps: [{io: exponential(8ms)}]}
    steps: [{select: {send: jobs, reply: true, else: [{fail: 100%}]}}]
traffic:
  users: {to: image, arrivals: poisson(90/s)}
