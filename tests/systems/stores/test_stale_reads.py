"""Stale reads at PostgreSQL replicas, and the measure that reports them."""

import math
from dataclasses import replace

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.core.errors import ScenarioErrors
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.engine.observed.stale_reads import STALE_READS, ReadCounts
from sim.experiment.verdicts.judging import judge_all_claims
from sim.systems.stores.postgres import Postgres, row_versions
from tests.answer.printed import lines_of

SYSTEM = """
scenario: stale
run: {duration: 30s, warmup: 0s, replications: 1}
nodes: {db: {count: 2, zones: [a, b], disk: {fsync: exponential(1ms)}}, app: {zones: [a]}}
network: {across_zones: {latency: 1ms}}
stores: {pg: {postgres: {nodes: db}}}
services:
  api: {nodes: app, steps: [{call: pg.write}, {io: 100ms}, {call: pg.read_stale}]}
traffic:
  users: {to: api, arrivals: constant(100/s), key: uniform(1000000)}
"""
LAGGING = {"failures.lag": "{at: 10s, for: 10s, latency: 500ms, from: {node: db-1}, to: {node: db-2}}"}
STORE = "stores.pg.postgres"


def scenario(changes: dict[str, str]) -> sim.Scenario:
    return sim.load_text(SYSTEM, "stale.yaml", changes)


def counts_of(run: Run, source: str = "users") -> ReadCounts:
    return next(ReadCounts.from_json(line.detail) for line in run.logged(STALE_READS) if line.subject == source)


def run_of(changes: dict[str, str]) -> Run:
    return simulate(scenario(changes).resolve("baseline"))


def assert_share(count: int, total: int, expected: float) -> None:
    assert count / total == pytest.approx(expected, abs=4 * math.sqrt(expected * (1 - expected) / total))


def test_reads_miss_their_own_write_while_the_replica_is_further_behind_than_they_wait() -> None:
    counts = counts_of(run_of(LAGGING))
    assert counts.stale == counts.missed_own_write
    assert 1000 <= counts.stale <= 1040  # 10 s, and the writes that queue behind the last delayed message


def test_remote_apply_prevents_stale_reads_and_a_flush_at_the_replica_does_not() -> None:
    assert counts_of(run_of(LAGGING | {f"{STORE}.synchronous": "remote_apply"})).stale == 0
    counts = counts_of(run_of({f"{STORE}.synchronous": "on", f"{STORE}.lag": "200ms"}))
    assert counts.stale == counts.reads > 0
    waiting = run_of({f"{STORE}.synchronous": "remote_apply", f"{STORE}.lag": "200ms"})
    assert counts_of(waiting).stale == 0
    assert waiting.scope("source", "users").latency.min_s > 0.3


def test_an_exponential_lag_outlasts_the_wait_with_its_tail_probability() -> None:
    counts = counts_of(run_of({f"{STORE}.lag": "exponential(100ms)"}))
    assert_share(counts.stale, counts.reads, math.exp(-1.01))


def test_a_read_is_stale_if_another_request_wrote_its_key_within_the_lag() -> None:
    """Each key is written once a second, so 1 - exp(-0.5) of the reads follow a write by less than 0.5 s."""
    readers = "{to: pg.read_stale, arrivals: poisson(100/s), key: uniform(200)}"
    writers = "{to: pg.write, arrivals: poisson(200/s), key: uniform(200)}"
    run = run_of({f"{STORE}.lag": "500ms", "traffic.readers": readers, "traffic.writers": writers, "run.warmup": "1s"})
    counts = counts_of(run, "readers")
    assert_share(counts.stale, counts.reads, 1 - math.exp(-0.5))
    assert counts.missed_own_write == counts_of(run, "writers").reads == 0


def test_the_check_changes_no_other_result(monkeypatch: pytest.MonkeyPatch) -> None:
    checked = run_of(LAGGING)
    monkeypatch.setattr(Postgres, "adapt_to_calls", lambda self, servers, called: servers)
    plain = run_of(LAGGING)
    assert not plain.logged(STALE_READS)
    assert plain.scope("source", "users").latency.mean_s == checked.scope("source", "users").latency.mean_s


def test_a_mutant_that_forgets_acknowledged_writes_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    lower = row_versions.TrackVersion.lower

    def lower_without_acknowledgement(step, *arguments):
        is_acknowledgement = step.action == row_versions.ACKNOWLEDGE_WRITE
        lower(replace(step, action=row_versions.BEGIN_WRITE) if is_acknowledgement else step, *arguments)

    monkeypatch.setattr(row_versions.TrackVersion, "lower", lower_without_acknowledgement)
    with pytest.raises(AssertionError):
        test_reads_miss_their_own_write_while_the_replica_is_further_behind_than_they_wait()


def test_the_answer_and_claims_about_parts_of_the_run() -> None:
    claims = "[{that: stale < 1%, before: 9s}, {that: stale_own > 90%, after: 11s, before: 19s}, {that: stale < 1%}]"
    results = sim.run(sim.load_text(f"{SYSTEM}expect: {claims}", "stale.yaml", LAGGING), replications=3, workers=1)
    assert (
        "all of these miss the write of their own"
        in remarks_on(results, "baseline").extras["stale_read_share"].sentence
    )
    assert [judged.status for judged in judge_all_claims(results)] == ["holds", "holds", "fails"]


def test_cache_hits_are_not_claimed_to_be_fresh_without_known_writes() -> None:
    cached = {"services.api.steps": "[{call: pg.read, cache: {local: {entries: 10}}}]"}
    results = sim.run(scenario(cached | {"run.duration": "1s"}), workers=1)
    assert math.isnan(results._measured("baseline")["stale_read_share"].value)


def test_a_lag_with_remote_apply_at_several_replicas_is_rejected() -> None:
    with pytest.raises(ScenarioErrors, match="only for one replica"):
        scenario({f"{STORE}.lag": "1s", f"{STORE}.replicas": "2", f"{STORE}.synchronous": "remote_apply"})


def test_stale_reads_of_etcd_are_not_measured() -> None:
    text = """
run: {duration: 2s, warmup: 0s, replications: 1}
stores: {config: etcd}
services: {api: {steps: [{call: config.put}, {call: config.get_stale}]}}
traffic: {users: {to: api, arrivals: constant(10/s), key: uniform(5)}}
expect: [{that: stale < 1%}]
"""
    results = sim.run(sim.load_text(text, "etcd.yaml"), workers=1)
    assert lines_of(results, "baseline")["Stale reads"].startswith("not measured")
