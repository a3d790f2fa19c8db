# resolves: service("image").workers[0].count == 4 and service("image").workers[0].channels == ("jobs",)
scenario: s
services:
  image:
    channels: {jobs: {buffer: 100}}
    workers: {resizers: {count: 4, range: jobs, steps: [{cpu: 5ms}]}}
    steps: [{select: {send: jobs, else: [{fail: 100%}]}}]
traffic: {users: {to: image, arrivals: poisson(100/s)}}
