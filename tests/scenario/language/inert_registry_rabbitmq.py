"""Cases for queues: `stores: {jobs: rabbitmq}`, `publish` and `consume`."""

from tests.scenario.language.inert_cases import case

QUEUED = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {app: {count: 2, cores: 1}, work: {count: 2}}
stores: {jobs: {rabbitmq: {nodes: app, queues: {mail: {delivery_limit: 2, dead_letters: failed}, failed: {}}}}}
services:
  api: {nodes: app, steps: [{publish: jobs.mail}]}
  mailer:
    nodes: work
    instances: 2
    concurrency: {threads: {workers: 1}}
    io: exponential(20ms)
    fail: 40%
    consume: {jobs.mail: {prefetch: 3}, jobs.failed: {}}
traffic:
  users: {to: api, arrivals: poisson(60/s)}
failures:
  FAULT
"""
MAILER = QUEUED.replace("FAULT", "a mailer dies: {at: 800ms, crash: mailer-2, for: 300ms}")
BROKER = QUEUED.replace("FAULT", "the broker dies: {at: 800ms, crash: jobs-1, for: 300ms}")
HOST = QUEUED.replace("FAULT", "a host dies: {at: 800ms, crash: work-2, for: 2s}")
STORE = "stores.jobs.rabbitmq"
CONSUME = "services.mailer.consume"
CASES = {
    "PublishForm.publish": case(MAILER, "services.api.steps.0.publish", "jobs.failed"),
    "PublishForm.confirm": case(MAILER, "services.api.steps.0.confirm", "false"),
    "PublishForm.optional": case(BROKER, "services.api.steps.0.optional", "true"),
    "ServiceForm.consume": case(MAILER, CONSUME, "{jobs.mail: {prefetch: 1}, jobs.failed: {}}"),
    "Consume.prefetch": case(
        MAILER, CONSUME, *(f"{{jobs.failed: {{}}, jobs.mail: {{prefetch: {n}}}}}" for n in (1, 5))
    ),
    "Consume.failed": case(
        MAILER, CONSUME, *(f"{{jobs.failed: {{}}, jobs.mail: {{failed: {how}}}}}" for how in ("requeue", "discard"))
    ),
    "MessageQueue.delivery_limit": case(MAILER, f"{STORE}.queues.mail.delivery_limit", "0", "none"),
    "MessageQueue.dead_letters": case(MAILER, f"{STORE}.queues.mail.dead_letters", "null"),
    "Rabbitmq.nodes": case(MAILER, f"{STORE}.nodes", "work"),
    "Rabbitmq.queues": case(MAILER, f"{STORE}.queues", "{mail: {}, failed: {}}"),
    "Rabbitmq.cpu": case(MAILER, f"{STORE}.cpu", "1ms", "5ms"),
    "Rabbitmq.heartbeat": case(HOST, f"{STORE}.heartbeat", "200ms", "500ms"),
    "Rabbitmq.reconnect": case(BROKER, f"{STORE}.reconnect", "100ms", "700ms"),
}
