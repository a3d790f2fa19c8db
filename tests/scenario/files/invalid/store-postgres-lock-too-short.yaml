# expect: 3: stores.orders.postgres.ttl: got 20s; must be at least 30s, which is loop_wait + 2 × retry_timeout, as Patroni demands
scenario: s
stores: {orders: {postgres: {ttl: 20s}}}
traffic:
  users: {to: orders.write, arrivals: poisson(100/s)}
