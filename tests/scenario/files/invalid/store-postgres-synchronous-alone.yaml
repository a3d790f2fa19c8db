# expect: 3: stores.orders.postgres.synchronous: got on, but there are 0 replicas, so no write would ever commit; write replicas: 1, or remove it
scenario: s
stores: {orders: {postgres: {replicas: 0, synchronous: on, strict: true}}}
traffic:
  users: {to: orders.write, arrivals: poisson(100/s)}
