"""The time to recover agrees with the fluid model of a backlog, and noise alone is no recovery."""

import math

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.answer.judgements.claims import claim_lines
from sim.answer.judgements.verdicts import verdicts
from sim.core.errors import DsimError

SERVER = """
run: {duration: 60s, warmup: 2s, replications: 2}
services:
  api: {cores: 1, concurrency: {threads: {workers: 1}}, cpu: 10ms}
traffic: {users: {to: api, arrivals: constant(50/s)}}
expect: [recovery < 30s]
"""
BROKER = """
run: {duration: 70s, warmup: 2s, replications: 2}
stores: {jobs: {rabbitmq@4.3: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: jobs.mail}]}
  mailer: {cores: 1, cpu: 20ms, consume: {jobs.mail: {prefetch: 10}}}
traffic: {users: {to: api, arrivals: constant(30/s)}}
failures: {outage: {at: 10s, for: 20s, pause: mailer}}
"""
SPIKE = "traffic.users.arrivals={spike: {base: 50/s, peak: 200/s, at: 15s, for: 5s}}"


def run(text, *overrides, **plan):
    return sim.run(sim.load_text(text, "test", overrides), workers=1, **plan)


def recovery(results):
    return results._measured(results.variants[0])["recovery_s"]


def pause(at_s, for_s, name="stall"):
    return f"failures.{name}={{at: {at_s}s, for: {for_s}s, pause: api}}"


@pytest.mark.parametrize("rate_per_s, pause_s", [(50, 10), (75, 8), (20, 20)])
def test_a_backlog_drains_at_the_spare_capacity(rate_per_s, pause_s):
    """The backlog B = λ·T drains in B / (μ − λ); the measure has a resolution of one window."""
    results = run(SERVER, f"traffic.users.arrivals=constant({rate_per_s}/s)", pause(10, pause_s))
    assert recovery(results).value == pytest.approx(rate_per_s * pause_s / (100 - rate_per_s), abs=1.0)


def test_the_backlog_of_a_broker_counts_and_is_shown_only_on_request():
    results = run(BROKER)
    assert recovery(results).value == pytest.approx(30 * 20 / (50 - 30), abs=1.0)
    assert results.extra_measures() == []


@pytest.mark.parametrize(
    "arrivals",
    [SPIKE, "traffic.users.arrivals={steps: [{at: 0s, rate: 50/s}, {at: 15s, rate: 200/s}, {at: 20s, rate: 50/s}]}"],
)
def test_a_spike_is_a_disturbance(arrivals):
    """The 1,500 arrivals of spike and drain have a deviation of √1500, or 0.8 s of draining; add one window."""
    results = run(SERVER, arrivals, replications=5)
    assert recovery(results).value == pytest.approx(5 * (200 - 100) / (100 - 50), abs=1.0 + 3 * 0.8 / math.sqrt(5))
    assert claim_lines(results)[0].startswith("✓ recovery")


def test_the_longest_recovery_counts_and_runs_on_through_the_next_fault():
    assert recovery(run(SERVER, pause(10, 8), pause(40, 2, "second"))).value == pytest.approx(8, abs=1.0)
    assert recovery(run(SERVER, pause(10, 10), pause(25, 5, "second"))).value == pytest.approx(20, abs=1.0)


def test_a_last_fault_without_time_to_recover_is_left_out():
    results = run(SERVER, pause(10, 10), pause(44, 10, "second"))
    assert recovery(results).value == pytest.approx(10, abs=1.0)
    assert (
        "a last fault or spike is not measured"
        in remarks_on(results, results.variants[0]).extras["recovery_s"].sentence
    )


@pytest.mark.parametrize("rate_per_s", [1, 50, 80])
def test_noise_alone_is_no_recovery(rate_per_s):
    noisy = [f"traffic.users.arrivals=poisson({rate_per_s}/s)", "services.api.cpu=exponential(10ms)"]
    harmless = ["services.api.fail=1%", "services.idle={cpu: 1ms}", "failures.f={at: 30s, for: 5s, pause: idle}"]
    assert recovery(run(SERVER, *noisy, *harmless, replications=10)).value == 0.0


@pytest.mark.slow
def test_a_system_that_never_recovers_fails_the_claim_and_the_comparison():
    variants = "variants: {patient: {}, storm: {traffic: {users: {timeout: 1s, retry: {attempts: 4}}}}}"
    results = run(SERVER + variants, pause(10, 5), replications=6)
    assert results._measured("storm")["recovery_s"].value == math.inf
    assert [line[0] for line in claim_lines(results)] == ["✓", "✗"]
    assert remarks_on(results, "storm").extras["recovery_s"].sentence.startswith("no recovery before the end of 6 of 6")
    assert any(v.meaning == "worse" and v.text.startswith("time to recover") for v in verdicts(results.compare()))


@pytest.mark.parametrize(
    "change, reason",
    [
        ("run.seed=1", "no fault or load spike"),
        ("failures.f={at: 50s, pause: api}", "does not end"),
        (pause(50, 8), "the run ends less than"),
        (pause(3, 2), "between the warm-up and"),
    ],
)
def test_what_cannot_be_measured_says_so(change, reason):
    results = run(SERVER, change)
    sentence = remarks_on(results, results.variants[0]).extras["recovery_s"].sentence
    assert sentence.startswith("not measured") and reason in sentence
    assert claim_lines(results)[0].startswith("?") and reason in claim_lines(results)[0]


@pytest.mark.slow
@pytest.mark.usefixtures("short_confirmations")
def test_sweeps_and_advice_use_the_measure():
    sweep = sim.sweep(sim.load_text(SERVER, "test", [pause(10, 10)]), {"services.api.cpu": ["10ms", "5ms"]}, workers=1)
    assert list(sweep.to_frame()["recovery_s"]) == pytest.approx([500 / 50, 500 / 150], abs=1.0)
    advice = sim.advise(
        sim.load_text(SERVER, "test", [SPIKE]), "recovery < 6s", ["services.api.instances=1..4"], workers=1
    )
    assert advice.best.changes == {"services.api.instances": "2"}


def test_advice_refuses_a_scenario_without_a_disturbance():
    with pytest.raises(DsimError, match="recovery is not measured: there is no fault"):
        sim.advise(sim.load_text(SERVER, "test"), "recovery < 6s", ["services.api.instances=1..4"], workers=1)
