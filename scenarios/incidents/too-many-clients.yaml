# yaml-language-server: $schema=../schema.json
# Source: https://github.com/mdn/mdn-http-observatory/pull/386 (5 servers, 100 slots). The load is ours.
scenario: too-many-clients
title: The autoscaler adds servers, and the idle database refuses them
question: Each server keeps 25 connections to PostgreSQL, which allows 100. What happens when the load needs six servers?
predict: The database is nearly idle, and hardly ever has two queries at once. Can it be the limit?
look_at: >-
  Idle connections count too. Four servers hold them all, and every request to a further server fails. Small pools fix
  it. So does PgBouncer in transaction mode; in session mode an idle client still holds its slot.
run: {duration: 5min, warmup: 20s, replications: 3, window: 5s}
stores: {db: {postgres: {replicas: 0, max_connections: 100}}}
services:
  web:
    cores: 1
    steps: [{cpu: exponential(20ms)}, {call: db.read}]
    calls: {db: {timeout: 1s, transport: {tcp: {min_connections: 25, max_connections: 25}}}}
    autoscale: {kubernetes: {min: 2, max: 8, cpu: 60%}}
traffic: {users: {to: web, arrivals: {ramp: {from: 40/s, to: 170/s, at: 30s, over: 3min}}}}
variants:
  large_pools: {}
  # min_connections makes the difference: no server ever needs more than 10 at once.
  small_pools: {services: {web: {calls: {db: {transport: {tcp: {min_connections: 10, max_connections: 10}}}}}}}
  # Session mode is also the default.
  sessions: {stores: {db: {postgres: {pgbouncer: {pool_mode: session, default_pool_size: 100, max_client_conn: 1000}}}}}
  transactions: {stores: {db: {postgres: {pgbouncer: {pool_mode: transaction, max_client_conn: 1000}}}}}
expect:
  - {variant: large_pools, that: availability < 85%, after: 4min}
  - {variant: small_pools, that: availability > 99.9%}
  - {variant: sessions, that: availability < 85%, after: 4min}
  - {variant: transactions, that: availability > 99.9%}
