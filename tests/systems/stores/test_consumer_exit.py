"""A consumer that exits on SIGTERM neither commits nor leaves its group."""

import sim
from sim.answer.findings.queues import summarize_queues

DEPLOY = """
scenario: consumer-exits-without-leaving
run: {duration: 3min, warmup: 10s, replications: 2}
stores: {log: {kafka: {topics: {events: {partitions: 4}}}}}
services:
  api: {steps: [{publish: log.events}]}
  worker: {instances: 2, io: 10ms, stop: {on_sigterm: exit}, consume: {log.events: {}}}
traffic:
  users: {to: api, arrivals: poisson(20/s), key: uniform(10000)}
failures:
  deploy: {at: 30s, restart: worker-1, for: 5s, graceful: true}
variants:
  exits_on_sigterm: {}
  closes_in_order: {services: {worker: {stop: {on_sigterm: finish}}}}
  killed: {failures: {deploy: {graceful: false}}}
"""


def test_a_consumer_that_exits_on_sigterm_is_like_one_that_is_killed() -> None:
    results = sim.run(sim.load_text(DEPLOY, "deploy.yaml"), workers=1)
    (exits,), (closes,), (killed,) = (summarize_queues(results, variant) for variant in results.variants)
    assert exits.doubled == killed.doubled > 10 and closes.doubled == 0
    assert exits.oldest_s == killed.oldest_s > 44.0 and closes.oldest_s < 1.0
