# Right: Waiters on nginx's cache lock poll only every 500 ms, although the origin takes 60 ms.
scenario: nginx-cache-lock
stores: {zone: redis}
services:
  api:
    steps:
    - {call: origin}
    calls:
      origin:
        cache:
          shared: {in: zone, ttl: 1min, single_flight: nginx}
  origin: {io: 60ms}
traffic:
  users:
    to: api
    arrivals: poisson(150/s)
    key:
      hot: {keys: 100000, few: 1, share: 95%, moves_after: 60}
    slo: {latency: 200ms}
run: {duration: 40s, warmup: 5s, replications: 3}
