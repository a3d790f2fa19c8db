"""Cases for kinds of job, delayed retries, batches and concurrent consumers."""

from tests.scenario.language.inert_cases import Case, case

TEXT = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s, window: 500ms}
stores: {bus: BROKER}
services:
  api:
    channels: {rows: {buffer: 10}}
    workers:
      writers: {range: rows, batch: {size: 4, wait: 50ms}, steps: [{cpu: 1ms}, {io: 1ms}, {call: db, server_cpu: 1ms}]}
    steps: [{publish: bus.jobs}, {send: rows}]
  db: {cpu: 1ms}
  worker:
    consume: {bus.jobs: CONSUMER}
    endpoints: {main: [{io: 10ms}, {fail: 60%}], other: [{io: 1ms}]}
traffic: {users: {to: api, arrivals: poisson(60/s)}}
"""
BROKERS = {
    "Consume": "{rabbitmq: {queues: {jobs: {}}}}",
    "SqsConsumer": "{sqs: {queues: {jobs: {}}}}",
    "Poll": "{kafka: {topics: {jobs: {partitions: 1}}}}",
}
PLAIN = {kind: TEXT.replace("BROKER", broker).replace("CONSUMER", "{}") for kind, broker in BROKERS.items()}
RETRYING = TEXT.replace("BROKER", BROKERS["Consume"]).replace(
    "CONSUMER", "{retry: {attempts: 4, backoff: {initial: 50ms}}}"
)
SLOW = """\
scenario: s
run: {duration: 10min, warmup: 0s, drain: 1s}
stores: {bus: {rabbitmq: {queues: {jobs: {}}}}}
services: {worker: {io: 5min, consume: {bus.jobs: {}}}}
traffic: {users: {to: bus.jobs, arrivals: constant(1/min)}}
"""
STOPPED = """\
scenario: s
run: {duration: 4s, warmup: 0s, drain: 1s, window: 500ms}
stores: {bus: BROKER}
services:
  worker:
    instances: 2
    concurrency: {threads: {workers: 2}}
    io: 500ms
    stop: {grace: 3s}
    consume: {bus.jobs: {prefetch_per_worker: 3}}
traffic: {users: {to: bus.jobs, arrivals: poisson(12/s)}}
failures:
  deploy: {at: 1s, restart: worker-1, graceful: true, for: 100ms}
  crash: {at: 3s, crash: worker-2, for: 100ms}
"""
TWO_QUEUES = """\
scenario: s
run: {duration: 4s, warmup: 0s, drain: 1s, window: 500ms}
stores: {bus: {rabbitmq: {queues: {jobs: {}, bulk: {}}}}}
services: {worker: {io: 100ms, consume: {bus.jobs: {prefetch: 2}, bus.bulk: {prefetch: 2, queue_order: strict}}}}
traffic:
  users: {to: bus.jobs, arrivals: poisson(15/s)}
  imports: {to: bus.bulk, arrivals: poisson(15/s)}
"""
STOP_KEYS = {
    "prefetch_per_worker": ("1",),
    "ack": ("before",),
    "on_stop": ("requeue", "requeue_at_exit"),
    "stop_timeout": ("50ms",),
}
CONSUMER, WORKERS = "services.worker.consume.bus.jobs", "services.api.workers.writers"
BACKOFF = {"initial": "200ms", "factor": "4", "max": "60ms", "jitter": "none", "power": "2", "spread": "100ms"}
CASES: dict[str, Case] = {
    "Consume.queue_order": case(TWO_QUEUES, f"{CONSUMER}.queue_order", "strict"),
    **{f"{kind}.batch": case(text, f"{CONSUMER}.batch", "{size: 3, wait: 50ms}") for kind, text in PLAIN.items()},
    **{f"{kind}.retry": case(PLAIN[kind], f"{CONSUMER}.retry", "{attempts: 2}") for kind in ("Consume", "SqsConsumer")},
    **{f"JobBackoff.{key}": case(RETRYING, f"{CONSUMER}.retry.backoff.{key}", value) for key, value in BACKOFF.items()},
    **{
        f"{kind}.{key}": case(STOPPED.replace("BROKER", BROKERS[kind]), f"{CONSUMER}.{key}", *values)
        for kind in ("Consume", "SqsConsumer")
        for key, values in STOP_KEYS.items()
    },
    "JobRetry.attempts": case(RETRYING, f"{CONSUMER}.retry.attempts", "2"),
    "JobRetry.backoff": case(RETRYING, f"{CONSUMER}.retry.backoff", "{initial: 10ms}"),
    "Poll.concurrent": case(PLAIN["Poll"], f"{CONSUMER}.concurrent", "2", "8"),
    "PublishForm.endpoint": case(PLAIN["Consume"], "services.api.steps.0.endpoint", "other"),
    "WorkersForm.batch": case(PLAIN["Consume"], f"{WORKERS}.batch", "none"),
    "ItemBatch.size": case(PLAIN["Consume"], f"{WORKERS}.batch.size", "2"),
    "ItemBatch.wait": case(PLAIN["Consume"], f"{WORKERS}.batch.wait", "10ms"),
    "CpuForm.each": case(PLAIN["Consume"], f"{WORKERS}.steps.0.each", "1ms", "2ms"),
    "CallForm.each": case(PLAIN["Consume"], f"{WORKERS}.steps.2.each", "1ms", "2ms"),
    "IoForm.each": case(PLAIN["Consume"], f"{WORKERS}.steps.1.each", "1ms", "2ms"),
    "Rabbitmq.consumer_timeout": case(SLOW, "stores.bus.rabbitmq.consumer_timeout", "1min", "3min"),
}
CASES["Consuming.batch"] = CASES["Consume.batch"]
CASES |= {f"Prefetching.{key}": CASES[f"Consume.{key}"] for key in ("batch", *STOP_KEYS)}
