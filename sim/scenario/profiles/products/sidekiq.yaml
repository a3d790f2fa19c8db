description: >-
  A Sidekiq process with its basic fetch. Use `rabbitmq` in place of its Redis, and a dead-letter queue for its dead set.
  It empties its queues in the order of `consume`; for equal weights, write `queue_order: independent`.
  The wait for the poller of retries, which runs about every 5 s, is not modelled.
version: Sidekiq 8.1.7
evidence: documentation
sources:
  - lib/sidekiq/config.rb, for concurrency and timeout
  - lib/sidekiq/capsule.rb, fetch.rb and manager.rb, for the order of queues, the fetch and the shutdown
  - lib/sidekiq/job_retry.rb, for the retries
service:
  concurrency: {threads: {workers: 5}}
  stop: {on_sigterm: finish}
  consume:
    default:
      ack: before  # BRPOP removes the job
      prefetch_per_worker: 0  # only an idle thread fetches
      queue_order: strict  # BRPOP takes from the first queue that has a job
      on_stop: requeue
      stop_timeout: 25s
      retry:
        attempts: 26
        backoff: {initial: 15s, factor: 1, power: 4, spread: 10s, jitter: none, max: 96h}  # no delay reaches max
