description: >-
  SQLAlchemy's pool with psycopg, as a client of PostgreSQL. It has no timeout for a query, and no retries. Write it into
  a call: `calls: {db: {profile: sqlalchemy}}`.
version: SQLAlchemy 2.1, psycopg 3.3
evidence: measured
sources:
  - "`QueuePool` in sqlalchemy/pool/impl.py, and psycopg/conninfo.py"
client_of: postgres
client:
  transport: sqlalchemy  # pool_size 5, and connect_timeout 130s. dsim reuses the newest idle connection, not the oldest.
  limit: {fixed: {concurrent: 15, queue: 10000, wait: 30s}}  # pool_size + max_overflow, and pool_timeout
  pool_per: process
