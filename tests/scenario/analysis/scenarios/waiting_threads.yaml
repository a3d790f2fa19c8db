# Pools of threads that mostly wait: the cores are a twentieth busy when all workers are held.
scenario: waiting_threads
services:
  api: {instances: 2, concurrency: {threads: {workers: 16, queue: 64}}, cpu: exponential(1ms), io: exponential(20ms)}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
