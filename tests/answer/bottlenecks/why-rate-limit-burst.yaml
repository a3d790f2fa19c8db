run: {duration: 20min, warmup: 0s, replications: 3, drain: 5min}
services:
  provider: {io: 200ms, limit: {token_bucket: {rate: 60/min, burst: 60}}}
traffic:
  bench: {to: provider, arrivals: {every: {period: 5min, at: 1s, requests: 150, within: 1s}}}
variants:
  once: {}
  retries: {traffic: {bench: {retry: {attempts: 7, backoff: {initial: 400ms, max: 20s, jitter: none}}}}}
