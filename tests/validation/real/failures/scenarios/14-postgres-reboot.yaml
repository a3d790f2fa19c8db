# PostgreSQL's machine reboots in 15 s, under SQLAlchemy's pool. Do tcp_user_timeout and connect_timeout help?
scenario: postgres-reboot
run: {duration: 50s, warmup: 2s, replications: 10}
nodes: {app: {zones: [a]}, data: {zones: [a]}}
stores: {db: {postgres: {nodes: data, replicas: 0}}}
services:
  api:
    nodes: app
    steps: [{call: db.read}]
    calls: {db: {profile: sqlalchemy}}
traffic: {users: {to: api, arrivals: poisson(20/s)}}
failures: {dies: {at: 10s, crash: data-1, for: 15s}}
variants:
  a: {}
  b: {services.api.calls.db.transport: {sqlalchemy: {user_timeout: 2s, connect_timeout: 2s}}}
