description: >-
  Python's client for Redis, with the defaults of `redis.Redis`. Write it into a call: `calls: {cache: {profile: redis-py}}`.
version: redis-py 8.2.1
evidence: measured
sources:
  - defaults.py, `ConnectionPool` in connection.py, and `ExponentialWithJitterBackoff` in backoff.py
  - "`Redis._execute_command` in client.py"
client_of: redis
client:
  read_timeout: 5s  # socket_timeout
  transport: redis-py  # socket_connect_timeout 5s, and keep-alive probes after 30s
  limit: {fixed: {concurrent: 100}}  # max_connections; further commands raise MaxConnectionsError
  limit_counts: calls  # a command retries on the connection that it has taken from the pool
  pool_per: process  # the pool is reset after a fork
  retry:
    attempts: 11
    on: [timeout, reset, refused]
    backoff: {initial: 20ms, max: 1s, cap: after_jitter}
