# Right: Transactions call the payment provider, and exhaust PgBouncer's pool. It serves 7 / 0.248 s = 28 a second.
stores: {pg: {postgres: {pgbouncer: {pool_mode: transaction, default_pool_size: 7, max_client_conn: 2000}}}}
services:
  api:
    steps: [{lock: {store: pg, key: orders, rows: 100000, steps: [{call: payment}, {call: pg.write}]}}]
    calls: {pg: {timeout: 2s}, payment: {timeout: 5s}}
  payment: {steps: [{choose: [{weight: 99%, steps: [{io: 200ms}]}, {weight: 1%, steps: [{io: 10min}]}]}]}
traffic: {users: {to: api, arrivals: poisson(35/s)}}
run: {duration: 30s, warmup: 5s, replications: 3}
