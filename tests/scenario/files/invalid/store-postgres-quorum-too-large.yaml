# expect: 3: stores.orders.postgres.quorum: got 3, but there are 2 replicas, so no write would ever commit; write replicas: 3, or remove it
scenario: s
stores: {orders: {postgres: {replicas: 2, synchronous: on, quorum: 3}}}
traffic:
  users: {to: orders.write, arrivals: poisson(100/s)}
