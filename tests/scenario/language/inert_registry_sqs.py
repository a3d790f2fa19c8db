"""Cases for `stores: {jobs: sqs}`."""

from tests.scenario.language.inert_cases import case

QUEUED = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {app: {count: 1}, work: {count: 1}}
network: {same_zone: {latency: 5ms}}
stores:
  jobs:
    sqs:
      nodes: app
      queues: {mail: {visibility_timeout: 50ms, max_receives: 3, dead_letters: failed}, failed: {}, other: {}}
services:
  api: {nodes: app, steps: [{publish: jobs.mail}]}
  mailer: {nodes: work, io: exponential(40ms), fail: 40%, consume: {jobs.mail: {}, jobs.failed: {}, jobs.other: {}}}
traffic:
  users: {to: api, arrivals: poisson(30/s)}
"""
STORE = "stores.jobs.sqs"
MAIL = f"{STORE}.queues.mail"
CONSUME, OTHERS = "services.mailer.consume", "jobs.failed: {}, jobs.other: {}"
CASES = {
    "Sqs.nodes": case(QUEUED, f"{STORE}.nodes", "work"),
    "Sqs.queues": case(QUEUED, f"{STORE}.queues", "{mail: {visibility_timeout: 1s}, failed: {}, other: {}}"),
    "SqsQueue.visibility_timeout": case(QUEUED, f"{MAIL}.visibility_timeout", "200ms"),
    "SqsQueue.max_receives": case(QUEUED, f"{MAIL}.max_receives", "1"),
    "SqsQueue.dead_letters": case(QUEUED, f"{MAIL}.dead_letters", "other"),
    "SqsQueue.old_receipts": case(QUEUED, f"{MAIL}.old_receipts", "ignore"),
    "SqsConsumer.prefetch": case(QUEUED, CONSUME, f"{{jobs.mail: {{prefetch: 1}}, {OTHERS}}}"),
    "SqsConsumer.failed": case(QUEUED, CONSUME, f"{{jobs.mail: {{failed: discard}}, {OTHERS}}}"),
}
