# Right: The outbox relay sends one row at a time at 30 ms, 33/s against 50/s; backlog and late effects.
scenario: slow-outbox-relay
stores: {pg: postgres}
services:
  api:
    endpoints:
      main:
      - transaction:
          store: pg
          steps:
          - {effect: order}
          - {outbox: api.ship}
      ship:
      - relay:
          store: pg
          steps:
          - {call: shipping}
  shipping:
    steps:
    - {io: 30ms}
    - {effect: parcel}
traffic:
  users: {to: api.main, arrivals: poisson(50/s)}
effects:
  all_or_none: [order, parcel]
  within: 3s
run: {duration: 40s, warmup: 5s, replications: 3}
