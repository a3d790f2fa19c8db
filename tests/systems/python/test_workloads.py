"""Workloads find the violations that a protocol has, and no others; their results are ordinary measures."""

import math

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.engine import simulate
from sim.engine.observed.workloads import check_outcomes, workload_statistics
from sim.experiment.store import save_results
from sim.systems.workloads import history
from sim.workloads import Broadcast, Counter, KeyValue, UniqueIds, Workload
from tests.systems.python.stores import Replicated, Spreading, lab

CRASH = {"failures.x": {"crash": "kv-1", "at": "2.9s", "for": "50ms"}}
PAUSE = {"failures.x": {"pause": "kv-1", "at": "1s", "for": "500ms"}}
STALE = "1s c1@kv-1 write(0, 7); 1.001s c2@kv-2 read(0)"
BACKWARDS = f"{STALE}; 1.0005s c2@kv-1 read(0)"


def run_of(*arguments):
    [model] = lab(*arguments).models.values()
    return simulate(model)


def violations(*arguments):
    """Undecided checks count as 0, and those that pass are left out."""
    return {one.guarantee: one.violations for one in check_outcomes(run_of(*arguments)) if one.text}


@pytest.mark.parametrize(
    "process, workload, changes, expected",
    [
        (Replicated, KeyValue, PAUSE, ""),
        (Replicated, KeyValue(cas=0.3), PAUSE, ""),
        (Replicated, KeyValue(reads=0), CRASH, ""),
        (Replicated, KeyValue(), {"traffic.clients.arrivals": {"closed": {"users": 3, "think": "5ms"}}}, ""),
        (
            Replicated,
            KeyValue(),
            {"traffic.more": {"to": "kv", "arrivals": "poisson(50/s)", "workload": "key_value"}},
            "",
        ),
        (Replicated(local_reads=True), KeyValue(script=STALE.replace("c2", "c1")), {}, "linearizable read_your_writes"),
        (Replicated(local_reads=True), KeyValue(script=BACKWARDS), {}, "linearizable monotonic_reads"),
        (Replicated(local_reads=True), KeyValue(keys=1, sticky=True), {}, "linearizable"),
        (Replicated(local_reads=True), KeyValue(script=STALE), {}, "linearizable"),
        (Replicated(syncs=False), KeyValue(script=STALE), CRASH, "linearizable no_lost_writes"),
        (Replicated(syncs=False, local_reads=True), KeyValue(script=STALE), CRASH, "linearizable convergent"),
        (Spreading, Broadcast(), PAUSE, ""),
        (Spreading, Broadcast(), CRASH, "convergent no_lost_writes"),
        (Spreading(sums=True), Counter(min_amount=-5, max_amount=5), PAUSE, ""),
        (Spreading(sums=True), Counter(), CRASH, "convergent no_lost_writes"),
        (Spreading(sums=True, copies=2), Counter(), {}, "convergent no_phantom_values"),
        (Spreading, UniqueIds(), PAUSE, ""),
        (Spreading, UniqueIds(), CRASH, "unique"),
    ],
)
def test_exactly_the_broken_guarantees_are_reported(process, workload, changes, expected):
    found = violations(process, workload, changes)
    assert set(found) == set(expected.split())
    assert all(found.values())


def test_stable_latency_ends_at_the_last_read_that_missed_the_value():
    script = "1s c1@kv-1 broadcast(7); 1.002s c2@kv-2 read(); 1.004s c2@kv-3 read(); 1.006s c2@kv-2 read()"
    run = run_of(Spreading, Broadcast(script=script, settle=1))
    assert workload_statistics(run, "stable_max_s") == [pytest.approx(0.004)]
    assert workload_statistics(run, "messages") + workload_statistics(run, "operations") == [2, 4]
    assert run.stopped_at_s == pytest.approx(4.0)


def test_own_workloads_define_checks_invariants_and_claims():
    class Tickets(Workload):
        def mix(self):
            return {"generate": 1}

        def check_small(self, history):
            yield from (f"got {one.result}" for one in history if one.result[1] == 10)

        def invariant_few(self, processes):
            assert all(len(process.values) < 5 for process in processes.values()), "five values"

        def invariant_named(self, processes):
            return all(name == process.name for name, process in processes.items())

    assert violations(Spreading, Tickets) == {"small": 3, "few": 1}
    few, named, other = claim_lines(sim.run(lab(Spreading, Tickets, expect="few, named, unique"), workers=1))
    assert few.startswith("✗ few fails") and "five values" in few
    assert named == "✓ named holds: no violation in 2 runs"
    assert other == "? unique is undecided: no traffic has a workload that checks it"


def test_a_search_that_exhausts_its_budget_is_undecided(monkeypatch):
    monkeypatch.setattr(history, "BUDGET", 5)
    monkeypatch.setattr(history, "BUDGET_PER_OPERATION", 0)
    results = sim.run(lab(Replicated, KeyValue(cas=0.2), expect="linearizable"), workers=1)
    assert claim_lines(results)[0].startswith("? linearizable is undecided: the search")
    assert math.isnan(results._measured(results.variants[0]).without_caveats("linearizability_violations").value)


def test_a_service_that_never_answers_passes_no_check():
    found = violations(Replicated, KeyValue, {"failures.x": {"crash": "kv-1", "at": "0s"}})
    assert list(found.values()) == [0] * 6


@pytest.mark.parametrize(
    "workload, changes, message",
    [
        (Broadcast, {}, "calls broadcast, which kv lacks"),
        (KeyValue(reads=0.8, cas=0.5), {}, "their sum must be at most 1"),
        (KeyValue(keys=0), {}, "keys: got 0"),
        (KeyValue(script="1s c1 write(x)"), {}, "literal arguments"),
        (KeyValue(script="1s c1@kv-9 read(0)"), {}, "got kv-9"),
        (KeyValue(script="9s c1 read(0)"), {}, "the run ends at 3 s"),
        (KeyValue(script="1s c1 write(0, 1); 2s c1 write(0, 1)"), {}, "write unique values"),
        (KeyValue, {"traffic.clients.to": "kv.read"}, "without an endpoint"),
    ],
)
def test_mistakes_name_their_cause(workload, changes, message):
    with pytest.raises(sim.DsimError, match=message):
        run_of(Replicated, workload, changes)


@pytest.mark.slow
def test_violations_are_swept_compared_and_stored(tmp_path):
    metric, key = "linearizability_violations", "services.kv.process.replicated.local_reads"
    scenario = lab(Replicated(local_reads=False), KeyValue(keys=1), expect="linearizable")
    assert list(sim.sweep(scenario, {key: [False, True]}, workers=1).to_frame()[metric] > 0) == [False, True]
    results = sim.run(scenario.beside({key: True}, "baseline", "local"), replications=4, workers=1)
    save_results(results, tmp_path)
    assert "linearizability violations rise from 0" in results.compare()._repr_html_()
    assert "<img" in results._repr_html_()
    stored = sim.load_results(tmp_path)
    assert list(stored.summary()[metric]) == list(results.summary()[metric])
    assert "is stale" in stored._repr_html_()
