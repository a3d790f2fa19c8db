# A pool whose workers wait for the slowest of four calls, one of them behind a network.
scenario: fanning_threads
network: {same_zone: {latency: 1ms}}
services:
  api:
    concurrency: {threads: {workers: 10, queue: 64}}
    endpoints: {page: [{cpu: 1ms}, {parallel: [{call: store}, {call: store}, {call: store}, [{io: 5ms}]]}]}
  store: {io: exponential(4ms)}
traffic: {users: {to: api.page, arrivals: poisson(100/s)}}
