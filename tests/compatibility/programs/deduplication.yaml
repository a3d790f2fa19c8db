scenario: deduplication
run: {duration: 20s, warmup: 1s, replications: 3}
network: {same_zone: {latency: 0.5ms}}
stores:
  bus: {kafka: {topics: {payments: {partitions: 4}}}}
  db: postgres
services:
  api: {process: payment_api}
  books: {process: bookkeeper, consume: {bus.payments: {consumers: 4, session_timeout: 6s, retries: 1000000}}}
traffic:
  payers: {to: api, arrivals: poisson(30/s), timeout: 1s, workload: {delivery: {settle: 30s}}}
failures:
  crash: {at: 8s, crash: books-1, for: 1s}
variants:
  at_least_once: {}
  commit_first: {services: {books: {process: {bookkeeper: {commits_first: true}}}}}
  deduplicated: {services: {books: {process: {bookkeeper: {deduplicates: true}}}}}
expect:
  - {variant: at_least_once, that: no_lost_messages}
  - {variant: commit_first, that: no_duplicate_messages}
  - {variant: deduplicated, that: no_lost_messages}
  - {variant: deduplicated, that: no_duplicate_messages}
