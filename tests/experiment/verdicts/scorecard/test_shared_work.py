"""Work that only one variant has is added or removed. It is not a change in the latency of the shared work."""

import re

import pytest

import sim

SYSTEM = """
run: {duration: 22s, warmup: 2s, replications: 3}
stores: {bus: {rabbitmq: {queues: {mails: {}, audits: {}}}}}
services:
  api:
    endpoints:
      save: {steps: [{io: 100ms}, {publish: bus.mails}]}
      bulk: {steps: [{io: 2s}, {publish: bus.mails}]}
      report: {steps: [{io: 2s}]}
  mailer: {io: 50ms, consume: {bus.mails: {}}}
  auditor: {io: 900ms, consume: {bus.audits: {}}}
traffic: {users: {to: api.save, arrivals: poisson(20/s)}}
expect: [mailer.delivery_p99 < 1min]
"""
IMPORTS = "traffic.imports: {to: api.bulk, arrivals: poisson(5/s)}"
AUDITS = "services.api.endpoints.save.steps: [{io: 100ms}, {publish: bus.mails}, {publish: bus.audits}]"


def run(change: str) -> sim.Results:
    return sim.run(sim.load_text(f"{SYSTEM}variants: {{today: {{}}, other: {{{change}}}}}", "s.yaml"), workers=1)


@pytest.mark.parametrize(
    "change, flow, label",
    [
        (IMPORTS, "bus.mails → mailer.main", "jobs of imports"),
        (AUDITS, "bus.audits → auditor.main", "jobs"),
        ("traffic.users.to: {api.save: 80%, api.report: 20%}", "users → api.report", "requests"),
    ],
    ids=["jobs of another class", "another kind of job", "another endpoint"],
)
def test_slow_work_that_delays_nothing_is_only_added_or_removed(change: str, flow: str, label: str) -> None:
    results = run(change)
    for baseline, variant, word, verb in (
        ("today", "other", "added", "adds"),
        ("other", "today", "removed", "removes"),
    ):
        comparison = results.compare(baseline)
        verdict = comparison.overall[variant]
        assert (verdict.word, verdict.text) == ("equal", "no relevant difference in the shared work")
        assert (word, flow, label) in [work[:3] for work in verdict.unshared]
        assert re.search(f"{variant} {verb} .*{flow}", str(comparison)) and not comparison.changes


def test_shared_jobs_that_get_slower_still_count() -> None:
    comparison = run(f"{IMPORTS}, services.mailer.io: 150ms").compare()
    for subject, metric in (("mailer", "delivery_p99"), ("mailer.main", "mean")):
        found = comparison.of("other", subject, metric)
        assert found.meaning == "worse" and found.difference.value == pytest.approx(0.1, abs=0.005)


def test_work_that_moves_into_a_job_is_compared_until_it_is_done() -> None:
    verdict = run(AUDITS.replace("100ms", "10ms")).compare().overall["other"]
    assert verdict.word == "trade-off" and "until all work is done for “users” rises" in verdict.text
