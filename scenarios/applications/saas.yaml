# yaml-language-server: $schema=../schema.json
scenario: saas
title: A web product with Celery, a nightly report and a big import
question: >-
  Django serves 150 requests a second and leaves mails, thumbnails and imports to Celery. Who notices the nightly report,
  an import of 300 chunks, or a replica that lags?
predict: >-
  Thumbnails share the queue slow, and its four workers, with the chunks of an import. A chunk takes about 0.3 s.
  How long does a thumbnail wait behind 300 chunks? Do page views notice any of this?
look_at: >-
  Page views hardly notice anything. The report takes 38 s, and adds 10 ms to their p99. The import is answered in half a
  second, but its chunks keep the slow workers busy for 26 s, and thumbnails wait behind them. The lagging replica
  delays nobody, yet serves stale reads.

run: {duration: 150s, warmup: 10s, replications: 3}
registry: kubernetes
judge_by: delivery_p99
nodes:
  dbhost: {count: 2, cores: 4}
stores:
  db: {postgres: {nodes: dbhost, replicas: 1, read_cpu: 1.5ms, write_cpu: 2ms, pgbouncer: {pool_mode: transaction, default_pool_size: 20, max_client_conn: 1000}}}
  redis: {redis: {memory: 1GB, evict: allkeys-lru}}
  celery: {rabbitmq: {queues: {fast: {}, slow: {}}}}
services:
  web:
    instances: 6
    cores: {request: 2, limit: 2}
    concurrency: {threads: {workers: 5, queue: 2048}}
    endpoints:
      page:
        - call: redis.get
        - cached: {in: redis, hits: 85%, steps: [{repeat: {times: 8, steps: [{call: db.read_stale}]}}]}
        - cpu: {p50: 15ms, p99: 80ms}
      save:
        - call: redis.get
        - cpu: {p50: 15ms, p99: 80ms}
        - transaction: {store: db, steps: [{call: db.read}, {call: db.read}, {call: db.write}]}
        - {publish: celery.fast, endpoint: notify}
        - io: 50ms
        - call: db.read_stale
      search:
        - {call: db.read_stale, server_cpu: {p50: 40ms, p99: 400ms}}
        - cpu: 20ms
      upload: [{cpu: 10ms}, {call: s3}, {call: db.write}, {publish: celery.slow, endpoint: thumbnail}]
      invite: [{cpu: 15ms}, {call: db.write}, {publish: celery.fast, endpoint: mail}]
      import: [{cpu: 500ms}, {repeat: {times: 300, steps: [{publish: celery.slow, endpoint: chunk}]}}]
  fast_worker:
    instances: 2
    cores: 2
    concurrency: {threads: {workers: 8}}
    consume: {celery.fast: {prefetch: 32, retry: {attempts: 5, backoff: {initial: 1s, max: 60s}}}}
    endpoints:
      notify: [{cpu: 5ms}, {call: db.read}]
      mail: [{cpu: 5ms}, {call: email, timeout: 5s}]
  slow_worker:
    cores: 2
    concurrency: {threads: {workers: 4}}
    consume: {celery.slow: {prefetch: 4}}
    endpoints:
      thumbnail: [{call: s3}, {cpu: 80ms}]
      chunk: [{repeat: {times: 100, steps: [{cpu: 1ms}, {call: db.write}]}}, {publish: celery.fast, endpoint: mail}]
  report: {steps: [{parallel: {times: 4, of: [{call: db.read_stale, server_cpu: 30s}]}}]}
  s3: {io: {p50: 150ms, p99: 1s}}
  email: {io: 200ms, limit: {token_bucket: {rate: 14/s, burst: 14}}}
traffic:
  users:
    to: {web.page: 70%, web.save: 20%, web.search: 6%, web.upload: 3%, web.invite: 1%}
    arrivals: poisson(150/s)
    key: zipf(20000)
    balance: least_outstanding
    timeout: 30s
    slo: {latency: 1s}
variants:
  normal: {}
  nightly_report: {traffic.nightly: {to: report, arrivals: {once: 30s}}}
  big_import: {traffic.big_customer: {to: web.import, arrivals: {once: 30s}}}
  replica_lags: {failures.lag: {at: 30s, for: 30s, replica_lag: db, by: 5s}}

expect:
  - users.p99 < 400ms
  - {variant: normal, that: slow_worker.thumbnail.mean < 1s}
  - {variant: big_import, that: slow_worker.thumbnail.backlog > 15s}
  - {variant: replica_lags, that: stale > 3%}
