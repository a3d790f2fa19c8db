# Right: A slow bank three hops down holds the threads of web.
scenario: deep-chain
run: {duration: 1min, warmup: 5s, replications: 3}
services: {web: {concurrency: {threads: {workers: 8}}, steps: [{call: a}]}, a: {steps: [{cpu: 1ms}, {call: b}]}, b: {steps: [{call: bank}]}, bank: {io: exponential(150ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s), slo: {latency: 1s}}}
