"""The root-cause sentence, checked against systems whose cause is known."""

import re
from random import Random

import pytest

import sim
from sim.answer.diagnosis import Diagnosis
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed import blame
from sim.engine.observed.traces import Tracing
from sim.experiment.running.work import run_work
from sim.experiment.store import save_results
from sim.scenario.choices import changed_facts
from sim.search.budget import BudgetSpentError
from sim.search.causes.reruns import Counterfactual, Reruns
from sim.search.causes.why import prove_cause
from sim.search.work import health_check_work
from tests.marks import slow_for
from tests.search.causes.candidates import known_cause
from tests.search.causes.injected_causes import KINDS, cause_in, is_named, plant, system, tried

SHOP = """
run: {{duration: 30s, warmup: 5s, replications: 2}}
services:
  gateway: {{steps: [{{call: web}}]}}
  web:
    {web}
    steps: [{{parallel: [{{call: catalog}}, {{call: recommend, {policy}}}]}}]
  catalog: {{io: 30ms}}
  recommend: {{{recommend}}}
traffic: {{users: {{to: gateway, arrivals: poisson(90/s), timeout: 2s, slo: {{latency: 300ms}}}}}}
{more}
"""


def shop(recommend: str, policy: str = "", web: str = "", more: str = "") -> sim.Results:
    text = SHOP.format(recommend=recommend, policy=policy, web=web, more=more)
    return sim.run(sim.load_text(text, "shop.yaml"), workers=1)


def first_change(*settings: str, **more: str) -> str:
    return sim.why(shop(*settings, **more))["baseline"].tried[0].changes[0]


def why(*settings: str, **more: str) -> str:
    return sim.why(shop(*settings, **more))["baseline"].sentence


@pytest.mark.slow
def test_a_retry_storm_is_reported_with_its_numbers_and_trigger(tmp_path) -> None:
    threads = "concurrency: {threads: {workers: 2}}, io: 20ms"
    hiccup = "failures: {hiccup: {at: 10s, pause: recommend, for: 1s}}"
    results = shop(threads, "timeout: 250ms, retry: {attempts: 2}", more=hiccup)
    save_results(results, tmp_path)
    observed = known_cause(sim.load_results(tmp_path))
    assert observed == known_cause(results) and "not confirmed" in observed.sentence and not observed.factors
    found = sim.why(results)["baseline"]
    assert "at 10.0 s, recommend-1 hangs (“hiccup”)" in found.sentence
    calm, once, *_ = found.tried
    assert calm.changes == ("failures.hiccup removed",) and once.changes[0].endswith("retry: {attempts: 2} → none")
    assert [factor.mechanism for factor in found.factors[:2]] == ["fault", "retry storm"]
    assert found.chain == ("users", "gateway", "web", "recommend")
    save_results(results, tmp_path)
    assert known_cause(sim.load_results(tmp_path)) == found


def test_threads_that_only_wait_for_a_saturated_service_are_not_blamed(monkeypatch) -> None:
    settings = {"recommend": "cpu: 15ms", "web": "concurrency: {threads: {workers: 20}}"}
    assert first_change(**settings).startswith("services.recommend.instances")
    monkeypatch.setattr(blame._CriticalPathWalker, "_server_queue_wait", lambda self, row, found: found)
    # Reruns correct a misleading critical path.
    assert first_change(**settings).startswith("services.recommend.instances")


def test_too_few_threads_in_front_of_a_healthy_service_are_blamed() -> None:
    told = why("io: 5ms", web="concurrency: {threads: {workers: 2}}")
    assert "Rerun with services.web.concurrency.threads.workers: 2 → 8" in told
    assert "the workers mostly wait for catalog" in told


def test_the_busiest_service_is_not_blamed_just_for_being_busiest() -> None:
    """An average would point at recommend, which is 90 % busy."""
    told = why(
        "cpu: 10ms", "timeout: 20ms, optional: true", more="failures: {x: {at: 9s, slow: catalog, factor: 0.08}}"
    )
    assert re.search("spent 375 ms in catalog itself.*: at 9.0 s, catalog is slowed .*“x”", told)
    assert "recommend" not in told


def test_a_backlog_is_attributed_to_the_burst_that_caused_it() -> None:
    spike = "{spike: {base: 80/s, peak: 150/s, at: 10s, for: 20s}}"
    text = f"services: {{a: {{cpu: 10ms}}}}\ntraffic: {{u: {{to: a, arrivals: {spike}, slo: {{latency: 1s}}}}}}"
    told = sim.why(sim.run(sim.load_text(text, "a.yaml", {"run.duration": "90s"}), workers=1))["baseline"].sentence
    assert re.search(r"spike.peak: 150/s → 80/s \(failed or late requests: \d+ % → 0 %", told)


def test_a_growing_queue_is_attributed_to_its_consumer() -> None:
    text = """
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services: {mailer: {io: 1ms, consume: {jobs.mail: {}}}}
traffic: {u: {to: jobs.mail, arrivals: constant(50/s)}}
failures: {gone: {at: 10s, crash: mailer-1, for: 30s}}
"""
    results = sim.run(sim.load_text(text, "a.yaml"), replications=1)
    symptom = "While jobs.mail grows, mailer finishes 0 messages a second; (49|50) arrive"
    assert re.fullmatch(f"{symptom}. The cause is not confirmed", known_cause(results).sentence)
    assert re.match(f"{symptom}: .*“gone”", sim.why(results)["baseline"].sentence)


@pytest.mark.slow
def test_a_host_with_several_services_is_one_cause() -> None:
    cause = known_cause(sim.run("quickstart", replications=2, workers=1), "microservices")
    assert re.search(r"got no response from \w+, \w+, \w+ and \w+ .*“app-2 dies”", cause.observations[0].text)


def test_two_culprits_are_no_single_cause() -> None:
    tree = system(Random(4))
    gateway = tree["services"]["gateway"]
    gateway["steps"].append({"choose": [{"weight": 1, "steps": [{"call": name}]} for name in ("left", "right")]})
    tree["services"] |= {"left": {"io": "1ms", "fail": "20%"}, "right": {"io": "1ms", "fail": "20%"}}
    cause = cause_in(tree)
    assert (
        cause.evidence.count("fail: 20% → 0%") == 2 and cause.share == 1.0 and set(cause.culprits) == {"left", "right"}
    )


def test_a_few_requests_identify_the_cause_if_they_agree() -> None:
    results = shop("io: 20ms, fail: 0.45%")
    assert 4 <= sum(blame.followed for run in results.runs for blame in run.blame if blame.is_bad) < 8
    assert known_cause(results).chain[-1] == "recommend"


def test_where_all_is_well_nothing_is_blamed() -> None:
    assert cause_in(system(Random(1))) is None


@pytest.mark.quick
def test_without_an_objective_the_slowest_requests_are_followed() -> None:
    tree = system(Random(2))
    tree["traffic"]["users"] = {"to": "gateway", "arrivals": "poisson(20/s)"}
    tree["defaults"] = {}
    plant(tree, name := list(tree["services"])[-1], "slow", Random(0))
    assert (cause := cause_in(tree)).chain[-1] == name and not cause.is_trouble


def test_a_thinned_sample_still_represents_all_requests() -> None:
    text = (
        "services: {a: {fail: 50%}}\ntraffic: {u: {to: a, arrivals: poisson(2000/s)}}\nrun: {duration: 50s, warmup: 0s}"
    )
    run = simulate(sim.load_text(text, "a.yaml").resolve("baseline"), tracing=Tracing(thins=True))
    assert len(run.traced.halved_s) > 1 and run.blame[0].requests == pytest.approx(50_000, rel=0.03)


@pytest.mark.parametrize(
    "seed",
    slow_for(range(len(KINDS)), [KINDS.index(kind) for kind in ("threads", "host", "pause", "slowed", "partition")]),
    ids=KINDS,
)
def test_each_kind_of_culprit_is_named(seed: int) -> None:
    assert is_named(*tried(seed)[1:])


@pytest.mark.slow
def test_nine_of_ten_injected_culprits_are_named() -> None:
    assert sum(is_named(*tried(seed)[1:]) for seed in range(1000, 1100)) >= 90


@pytest.mark.slow
def test_an_overload_that_outlasts_its_burst_is_blamed_on_retries() -> None:
    scenario = sim.load("retry-storm", overrides={"run.duration": "2min"})
    results = sim.run(scenario, variants=["two_tries", "four_tries"], replications=4, workers=1)
    why = {variant: cause.sentence for variant, cause in sim.why(results).items()}
    assert re.search(r"retry: \{attempts: 4.* → none", why["four_tries"])
    assert "spikes from 160/s to 800/s" in why["two_tries"]


def test_a_rerun_that_the_simulator_refuses_is_skipped() -> None:
    def refuse(model, replication):
        raise DsimError("too large")

    cause = prove_cause(shop("io: 5ms, fail: 20%"), "baseline", refuse)
    assert cause.reruns and not cause.is_confirmed and not cause.tried


def test_a_rerun_whose_health_checks_exceed_the_budget_is_not_started(monkeypatch: pytest.MonkeyPatch) -> None:
    """The estimate is that of checks which are all simulated, as they are if latencies are random."""
    monkeypatch.setattr("sim.engine.control.quiescence.ENABLED", False)
    text = """
run: {duration: 24h, warmup: 0s, replications: 2}
services: {web: {instances: 8, io: 1ms}}
traffic: {users: {to: web, arrivals: poisson(0.05/s), timeout: 1s}}
failures: {outage: {crash: web-1, at: 12h, for: 12h}}
"""
    results = sim.run(sim.load_text(text, "day.yaml"), workers=1)
    reruns = Reruns(Diagnosis(results, "baseline", (), False), simulate)
    reruns.limit = 10

    def checked_every(interval: str) -> Counterfactual:
        scenario = results.scenario.changed([f"traffic.users.health={{haproxy: {{interval: {interval}}}}}"])
        return Counterfactual((), scenario, scenario.resolve("baseline"))

    with pytest.raises(BudgetSpentError):
        reruns.remaining(checked_every("500ms"))
    assert reruns.count == 0
    assert reruns.remaining(rarely := checked_every("10min")) < 0.2
    assert health_check_work(rarely.model) == pytest.approx(run_work(rarely.runs[reruns.typical]), rel=0.2)


@pytest.mark.parametrize(
    "name, variant, mechanism, change",
    [
        ("watch-lease", "no_fencing", "no fencing", "guard.fencing=true"),
        ("watch-quorum", "one", "asynchronous replication", "read_consistency=quorum"),
    ],
)
def test_a_fix_may_protect_data_by_refusing_requests(name: str, variant: str, mechanism: str, change: str) -> None:
    cause = sim.why(sim.run(name, workers=1))[variant]
    assert mechanism in [factor.mechanism for factor in cause.factors]
    assert cause.fix and any(one.endswith(change) for one in cause.fix.changes)


def test_no_fix_removes_the_writes_to_a_guarded_resource() -> None:
    before = sim.load("watch-lease")
    after = before.changed(["services.ledger.endpoints.write.0={io: 0s}"], [name := "no_fencing"])
    facts = changed_facts(before.forms[name], after.forms[name], before.resolve(name))
    assert facts == ["services.ledger.endpoints.write.0.guard.resource"]


@pytest.mark.slow
def test_no_hint_suggests_dropping_a_guarded_write() -> None:
    cause = sim.why(sim.run("locks", variants=["fencing"], workers=1))["fencing"]
    assert cause.no_fix == "None found among the design choices"


def consumer_outage(at_s: float, for_s: float, instances: int) -> sim.Scenario:
    """Each instance handles 20 messages a second, and together they are 75 % utilized."""
    text = f"""
run: {{duration: 70s, warmup: 0s, window: 2s, replications: 1}}
stores: {{jobs: {{rabbitmq: {{queues: {{mail: {{}}}}}}}}}}
services: {{mailer: {{instances: {instances}, io: 50ms, consume: {{jobs.mail: {{prefetch: 1}}}}}}}}
traffic: {{u: {{to: jobs.mail, arrivals: constant({15 * instances}/s)}}}}
failures: {{gone: {{at: {at_s}s, crash: mailer-1, for: {for_s}s}}}}
"""
    return sim.load_text(text, "a.yaml")


@pytest.mark.parametrize("instances", [1, 2])
@pytest.mark.parametrize("at_s, for_s", [(10, 10), (10.3, 10), (11, 12), (11.5, 15)])
def test_the_rates_of_a_growing_queue_are_those_during_the_outage(at_s: float, for_s: float, instances: int) -> None:
    told = known_cause(sim.run(consumer_outage(at_s, for_s, instances))).sentence
    assert f"finishes {20 * (instances - 1)} messages a second; {15 * instances} arrive" in told


def test_the_fix_for_a_single_consumer_promises_no_health_checks() -> None:
    told = str(sim.why(sim.run(consumer_outage(10, 20, 1)))["baseline"])
    assert "2 instances of mailer" in told and "health checks" not in told
