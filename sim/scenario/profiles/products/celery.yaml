description: >-
  A Celery worker with the prefork pool, which consumes from `rabbitmq` (also in place of Redis) or `sqs`. Write
  `concurrency: {threads: 8}` for `--concurrency 8`. Under `consume`, write `ack: after` for `task_acks_late`, and `retry`
  for `autoretry_for`. Time limits, and the death of a single pool process, are not modelled.
version: Celery 5.7.0
evidence: measured
sources:
  - celery/app/defaults.py, for task_acks_late, task_acks_on_failure_or_timeout and worker_prefetch_multiplier
  - celery/worker/request.py, for when a task is acknowledged
  - celery/worker/worker.py and celery/worker/consumer/tasks.py, for the warm shutdown
service:
  concurrency: {threads: {workers: 4}}  # assumed: Celery starts one process for each CPU of its machine
  threads_per_process: 1
  stop: {on_sigterm: finish}  # a warm shutdown waits without a limit, so the grace period is that of the platform
  consume:
    default:
      ack: before
      failed: acknowledge  # also with task_acks_late
      prefetch_per_worker: 4
      on_stop: requeue_at_exit  # the channel is closed only after the pool has finished
