"""Each measure has one estimator, and a figure belongs to the subject and the period that it names."""

import math
from collections.abc import Iterator
from dataclasses import replace
from functools import cache

import numpy as np
import pytest

import sim
from sim.engine.measures import CLAIMED, MEASURES, Measure, MeasureInput, register
from sim.engine.observed.flows import call_flows
from sim.engine.observed.run import Run
from sim.engine.recording import periods
from sim.experiment.verdicts.judging import judge_all_claims

CRASHES = """
run: {duration: 30s, warmup: 2s, replications: 5}
services: {web: {io: 50ms}}
traffic: {users: {to: web, arrivals: {closed: {users: 2, think: 5ms}}, timeout: 1s}}
failures: {crash: {crash: web-1, mtbf: exponential(30s), mttr: exponential(5s)}}
variants: {today: {}, slower: {services.web.io: 60ms}}
"""
LONG_WINDOWS = """
run: {duration: 30d, warmup: 0s, window: 12h, replications: 2}
nodes: {host: {count: 1}}
services: {api: {nodes: host, io: 100ms}}
traffic: {users: {to: api, arrivals: poisson(0.01/s), timeout: 1s}}
failures: {down: {crash: host-1, mtbf: exponential(3d), mttr: 1h}}
"""
HUNG = """
run: {duration: 20s, warmup: 1s, window: 1s, drain: 1s, replications: 2}
nodes: {app: {count: 2, zones: [a, b]}}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 1ms}}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  web: {nodes: app, endpoints: {read: [{io: 5ms}], write: [{io: 5ms}, {publish: jobs.mail}]}}
  mailer: {io: 1ms, consume: {jobs.mail: {}}}
traffic:
  users:
    to: {web.read: 75%, web.write: 25%}
    from: {region: {eu: 50%, us: 50%}}
    arrivals: {closed: {users: 20, think: exponential(200ms)}}
    slo: {latency: 6ms}
failures: {hang: {pause: web-1, at: 5.5s, for: 1h}}
expect: [{that: errors < 1%, after: 10s}, {that: users.eu.errors < 1%, after: 10s}]
"""
PLAYERS = """
run: {duration: 40s, warmup: 5s, window: 1s, replications: 3}
nodes: {game: {count: 3, zones: [a, b, c]}}
registry: consul
services:
  game: {nodes: game, instances: 3, endpoints: {connect: [{io: 1ms}], action: [{io: 1ms}]}}
traffic:
  players: {to: game.connect, arrivals: {closed: {users: 600, think: exponential(5min)}}, timeout: 2s, long_lived: {}}
  actions: {to: game.action, arrivals: poisson(50/s), over: players, timeout: 1s}
failures: {dark: {at: 10.5s, outage: {zone: c}}}
variants: {today: {}, heartbeat_5s: {traffic.players.long_lived.heartbeat: 5s}}
expect: [players.availability > 50%, players.errors < 50%, availability > 50%, {that: disconnected < 50%, after: 20s}]
"""


@cache
def run(text: str, *overrides: str) -> sim.Results:
    return sim.run(sim.load_text(text, "case.yaml", overrides), workers=1)


def value(results: sim.Results, measure: str, **keywords: object) -> float:
    return float(results.select(**keywords).table(measure).value.item())


# One estimator


@pytest.mark.slow
def test_a_closed_loop_with_random_crashes_has_one_error_rate() -> None:
    results = run(CRASHES)
    today, scopes = results.select(variant="today"), [one.scope("source", "users") for one in results.of("today")]
    share = sum(one.unsuccessful_count for one in scopes) / sum(one.cohort.offered for one in scopes)
    assert abs(today.table("errors", each=True).value.mean() - share) > 0.1  # the runs differ in size
    assert [
        today.table("errors").value.item(),
        1.0 - results.summary().availability.iloc[0],
        today.breakdown().failures().value.sum(),
        1.0 - results.compare().scorecard().query("metric == 'availability'").before.iloc[0],
    ] == pytest.approx([share] * 4)


@pytest.mark.parametrize("name", ["p90", "p99.5", "p99.9", "p99.95", "p99.99", "p99.99_ok"])
def test_selections_and_claims_take_any_percentile(name: str) -> None:
    text = "run: {duration: 10s, replications: 2}\nservices: {web: {io: exponential(10ms)}}\n"
    text += "traffic: {users: {to: web, arrivals: poisson(100/s)}}\n"
    results = run(f"{text}expect: [{name} < 1s, users.{name} < 1s, web.main.{name} < 1s]")
    histogram = sum(one.scope("source", "users").latency.histogram for one in results.runs)
    level = float(name[1:].removesuffix("_ok")) / 100
    expected_s = replace(
        results.runs[0].scope("source", "users").latency, bins=np.arange(len(histogram)), bin_counts=histogram
    )
    assert value(results, name) == expected_s.quantile_s(level)
    assert [judged.value.value for judged in judge_all_claims(results)] == [value(results, name)] * 3


@pytest.fixture
def restored_registry() -> Iterator[None]:
    before = dict(MEASURES), dict(CLAIMED)
    yield
    for registry, content in zip((MEASURES, CLAIMED), before, strict=True):
        registry.clear()
        registry.update(content)


@pytest.mark.usefixtures("restored_registry")
def test_a_measure_by_the_recipe_works_for_periods_and_joins_no_comparison() -> None:
    results = run(CRASHES)
    before = results.compare().to_frame()

    @register
    class Refusals(Measure):
        name, claim, label = "refusals_per_s", "refusals", "refused requests"
        unit, better = "rate", "less"

        def of_run(self, run: Run, seen: MeasureInput) -> float:
            return seen.scope(run).cohort.outcomes["refused"] / run.measured_s

    for keywords, length_s in (({}, 28), ({"time": (10, 20)}, 10), ({"flow": "web.main", "after": 20}, 10)):
        assert "refusals" in results.select(**keywords).measures
        count = value(results, "failed_refused", variant="today", **keywords)
        assert value(results, "refusals", variant="today", **keywords) == pytest.approx(count / length_s) and count > 0
    assert results.compare().to_frame().equals(before)


@pytest.mark.usefixtures("restored_registry")
@pytest.mark.parametrize("reads", ["run.faults", "the counters of attempts"])
def test_a_measure_that_reads_the_whole_run_is_refused_for_a_period(reads: str) -> None:
    @register
    class Faults(Measure):
        name = claim = label = "faults"
        unit, better = "count", "less"

        def of_run(self, run: Run, seen: MeasureInput) -> float:
            return len(run.faults) if reads == "run.faults" else seen.scope(run).attempts.get("refused", 0)

    assert value(run(CRASHES), "faults", variant="today") > 0
    with pytest.raises(sim.DsimError, match=f"faults of users: it reads {reads}"):
        value(run(CRASHES), "faults", variant="today", time=(10, 20))


# The period of a fault


def test_the_period_of_a_fault_is_the_fault_although_a_window_lasts_hours() -> None:
    results = run(LONG_WINDOWS)
    assert value(results, "errors", fault="down") == 1.0 and results.select(fault="down").notes == ()
    assert value(results, "errors", before="down") < 0.001 > value(results, "errors", after="down")
    hours = np.mean([len(one.faults) for one in results.runs])
    assert value(results, "requests", fault="down") == pytest.approx(36 * hours, abs=4 * math.sqrt(36 * hours))
    assert (results.select(replication=0).table("errors", every="12h").eval("to_s - from_s") == 12 * 3600).all()


def test_a_window_that_is_mostly_outside_a_fault_gives_no_value() -> None:
    selection = run(LONG_WINDOWS).select(call="users -> api", fault="down")
    (row,) = selection.table("errors").itertuples()
    assert math.isnan(row.value) and "lower run.window" in row.note
    assert "lower run.window" in str(selection)
    with pytest.raises(sim.DsimError, match=r"lower run\.window"):
        selection.plot()


def test_more_episodes_than_there_is_room_for_are_not_diluted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(periods, "CAPACITY", {**periods.CAPACITY, "period_start": 100})
    monkeypatch.setenv("DSIM_STORE", "off")
    # A dead process refuses every request, whereas a dead host would get the last ones again.
    changes = ["failures.down.mtbf=exponential(10h)", "failures.down.crash=api"]
    results = sim.run(sim.load_text(LONG_WINDOWS, "case.yaml", changes), workers=1)
    assert all(len(one.faults) > 50 and len(one._flow_periods.edges_s) <= 100 for one in results.runs)
    assert value(results, "errors", fault="down") == 1.0
    assert "mostly within the fault" in results.select(fault="down").notes[0]


@pytest.mark.quick
def test_a_sampled_run_has_exact_edges_at_its_faults() -> None:
    results = run(
        """
        run: {duration: 30min, warmup: 10s, window: 1min, sampling: always, replications: 1}
        services: {web: {io: 2ms}}
        traffic: {users: {to: web, arrivals: constant(100/s), timeout: 1s}}
        failures: {down: {crash: web-1, at: 1210.505s, for: 20s}}
        """
    )
    assert results.runs[0].sampled[0].end_s < 1200
    assert value(results, "errors", fault="down") == 1.0
    assert value(results, "requests", fault="down") == pytest.approx(2000, abs=1)


def test_a_variant_without_the_fault_is_compared_on_about_the_same_time() -> None:
    results = run(LONG_WINDOWS + "variants: {faulty: {}, calm: {failures: null}}")
    assert results.select(fault="down").compare().decided("calm") == "better"


def test_a_note_says_if_a_fault_lasts_longer_in_another_variant() -> None:
    results = run(LONG_WINDOWS + "variants: {slow: {}, quick: {failures.down.mttr: 10min}}")
    assert any("lasts longer in another variant" in note for note in results.select(fault="down").notes)
    assert value(results, "errors", variant="quick", fault="down") == 1.0


# Requests that were never sent


@pytest.mark.parametrize("period", [{}, {"after": 10}, {"fault": "hang"}], ids=str)
@pytest.mark.parametrize("subject", [{}, {"flow": "web.read"}, {"flow": "web.write"}, {"region": "eu"}], ids=str)
def test_every_share_counts_the_requests_that_hung_users_could_not_send(subject: dict, period: dict) -> None:
    selection = run(HUNG).select(**subject, **period)
    shares = {name for name, one in selection._readers[0].measures.items() if one.unit == "share"}
    names = sorted(
        shares - {"stale", "failed_connects"}
    )  # these are shares of reads, and of long-lived clients' attempts
    assert {"availability", "errors"} <= set(names)
    found = selection.table([*names, "within_1s", "ok", "late", "requests", "unsent"]).set_index("measure").value
    intended = found["requests"] + found["unsent"]
    assert found["ok"] < 0.3 * intended
    counts = {
        "errors": intended - found["ok"],
        "late_share": found["late"],
        "availability": found["ok"] - found["late"],
    }
    for name in (*names, "within_1s"):
        assert found[name] == pytest.approx(counts.get(name, found["ok"]) / intended), name


def test_unsent_requests_belong_to_the_time_in_which_users_hang() -> None:
    results = run(HUNG)
    assert value(results, "unsent", before="hang") == 0
    assert value(results, "unsent", time=(10, 20)) == pytest.approx(20 * 10 / 0.205, rel=0.1)
    assert [(one.status, one.value.value) for one in judge_all_claims(results)] == [("fails", 1.0)] * 2


@pytest.mark.parametrize(
    "policy, failure",
    [
        ("breaker: resilience4j", "services.db.fail=100%"),
        ("retry: {attempts: 3, budget: finagle}", "services.db.fail=100%"),
        ("limit: {fixed: {concurrent: 1}}", "services.db.io=1s"),
        ("deadline: 100ms, transport: {tcp: {max_connections: 1}}", "services.db.io=1s"),
    ],
)
def test_an_attempt_that_is_never_sent_is_not_counted(policy: str, failure: str) -> None:
    retry = "" if "retry" in policy else "retry: {attempts: 3}, "
    results = run(
        f"""
        run: {{duration: 20s, warmup: 0s, replications: 1}}
        services: {{web: {{steps: [{{call: db}}], calls: {{db: {{{retry}{policy}}}}}}}, db: {{io: 1ms}}}}
        traffic: {{users: {{to: web, arrivals: poisson(100/s)}}}}
        """,
        failure,
    )
    calls, arrived = value(results, "requests", call="web -> db"), value(results, "requests", service="db")
    assert arrived < 2 * calls
    assert value(results, "attempts", call="web -> db") == pytest.approx(arrived, abs=2)
    assert value(results, "attempts_per_call", call="web -> db") == pytest.approx(arrived / calls, abs=0.01)
    assert value(results, "amplification") == pytest.approx(1 + arrived / calls, abs=0.01)
    (drawn,) = [flow for flow in call_flows(results.runs[0]) if flow.caller == "web"]
    assert drawn.tries == pytest.approx(arrived, abs=2)


# Long-lived clients


def test_clients_that_reconnect_sooner_are_not_less_available() -> None:
    results = run(PLAYERS)
    attempts = results.select(flow="game.connect").table("errors").value
    assert attempts[1] > attempts[0]
    verdict = results.compare().overall["heartbeat_5s"]
    assert verdict.word == "better" and not [cell for cell in verdict.cells if cell.state == "worse"]
    summary = results.summary().xs("players", level="source")
    for column in ("availability", "answered_share", "window_availability"):
        assert summary.loc["heartbeat_5s", column] >= summary.loc["today", column]
    claims = judge_all_claims(results)
    for today, sooner in zip(claims[::2], claims[1::2], strict=True):
        assert (sooner.value.value > today.value.value) == (today.claim.op == ">"), today.claim.text


def test_selections_give_the_disconnected_clients_of_any_period() -> None:
    results = run(PLAYERS)
    players = {"variant": "today", "source": "players"}
    assert value(results, "disconnected", before="dark", **players) == 0.0
    # Nobody has noticed yet that a third of the connections are dead.
    assert value(results, "disconnected", fault="dark", time=(10, 11), **players) == pytest.approx(1 / 3, abs=0.01)
    by_second = results.select(**players).table("disconnected", every="1s").value
    assert by_second.mean() == pytest.approx(value(results, "disconnected", **players))
    assert by_second.mean() == pytest.approx(1.0 - value(results, "availability", **players))
    assert judge_all_claims(results)[-2].value.value == pytest.approx(by_second[15:].mean())
    (cell,) = [
        one
        for one in results.select(fault="dark").compare().overall["heartbeat_5s"].cells
        if one.flow == "players" and one.unit == "share"
    ]
    assert (cell.metric, cell.state) == ("disconnected_share", "better")


# The verdict's text


@pytest.mark.parametrize(
    "change, start",
    [
        ("services.web.io: 5ms", "errors are 20 % in both variants; "),
        ("services.web.io: 5ms, services.web.fail: 40%", "availability falls"),
    ],
)
def test_a_verdict_speaks_of_failures_before_latency(change: str, start: str) -> None:
    text = "run: {duration: 30s, replications: 3}\nservices: {web: {io: 10ms, fail: 20%}}\n"
    text += f"traffic: {{users: {{to: web, arrivals: poisson(500/s)}}}}\nvariants: {{today: {{}}, new: {{{change}}}}}"
    assert run(text).compare().overall["new"].text.startswith(start)
