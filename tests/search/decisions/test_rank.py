"""`rank` gives the effects of a tandem of M/M/1 queues, whose derivatives are known."""

import json
import math

import pytest

import sim
from sim.core.errors import DsimError
from sim.search.decisions import rank as ranking
from tests.ui.cli.command import Command

TANDEM = """\
run: {duration: 100s, warmup: 5s}
services:
  a: {steps: [{cpu: exponential(10ms)}, {call: b}, {io: 5ms}]}
  b: {cpu: exponential(2ms)}
traffic: {users: {to: a, arrivals: poisson(50/s)}}
"""
SERVICE_S, RATE = (0.010, 0.002), 50.0
ELASTICITIES = {  # of T = S / (1 - λS): S dT/dS = S / (1 - λS)², and λ dT/dλ = λS² / (1 - λS)²
    "services.a.steps.0.cpu": SERVICE_S[0] / (1 - RATE * SERVICE_S[0]) ** 2,
    "traffic.users.arrivals": sum(RATE * s**2 / (1 - RATE * s) ** 2 for s in SERVICE_S),
    "services.a.steps.2.io": 0.005,
    "services.b.cpu": SERVICE_S[1] / (1 - RATE * SERVICE_S[1]) ** 2,
}


def rank(text=TANDEM, metric="mean", **options):
    return sim.rank(sim.load_text(text, "tandem.yaml"), metric, workers=1, **options)


@pytest.mark.slow
def test_the_order_and_the_effects_are_those_of_theory():
    found = rank(budget=52)
    assert [effect.key for effect in found.effects] == list(ELASTICITIES)
    for effect in found.effects:  # a central difference over ±10 % is off by up to 1.5 %
        true = ELASTICITIES[effect.key] * math.log(1.1)
        assert abs(effect.change.value - true) <= 1.5 * effect.change.half_width + 0.015 * true
    assert found.sentences[0].startswith("services.a.steps.0.cpu (exponential(10ms)) matters most")
    assert len(found.plot().axes[0].patches) == len(found.to_frame()) == 4


@pytest.mark.slow
def test_screening_finds_the_few_numbers_that_matter_among_many():
    noise = ", ".join(["{io: 10us}"] * 12)
    found = rank(TANDEM.replace("{io: 5ms}", f"{noise}, {{io: 5ms}}").replace("100s", "20s"), budget=80)
    assert len(found.screening) == 16 and found.runs <= 80
    assert [effect.key for effect in found.effects[:2]] == list(ELASTICITIES)[:2]


@pytest.mark.slow
def test_the_unknown_that_is_worth_measuring(tmp_path):
    unknowns = "unknowns:\n  services.a.steps.2.io: {pessimistic: 6ms}\n"
    unknowns += "  services.b.cpu: {pessimistic: exponential(10ms), about: the CPU time of b, narrow: a profile}"
    (tmp_path / "s.yaml").write_text(TANDEM.replace("100s", "10s") + unknowns)
    found = json.loads(Command("rank")(str(tmp_path / "s.yaml"), "mean", "--budget", "52", "--json").stdout)
    assert found["answer"][1].startswith("Worth measuring: the CPU time of b") and "a profile" in found["answer"][1]


def test_a_budget_that_is_too_small_gives_no_ranking():
    assert rank(TANDEM.replace("100s", "10s"), budget=12).sentences[0].startswith("Cannot tell within this budget")


@pytest.mark.parametrize("metric, message", [("p99x", "p99"), ("bots.p99", "bots"), ("cost", "not measured")])
def test_an_unusable_metric(metric, message):
    with pytest.raises(DsimError, match=message):
        rank(TANDEM.replace("100s", "10s"), metric)


@pytest.mark.slow
def test_alike_settings_are_checked_together(monkeypatch: pytest.MonkeyPatch) -> None:
    """The ranking is the same as with one resolved model for each changed value."""
    services = {f"s{number}": {"instances": 2, "cpu": f"{number + 1}ms"} for number in range(8)}
    traffic = {"users": {"to": dict.fromkeys(services, 1), "arrivals": "poisson(50/s)"}}
    scenario = sim.load({"run": {"duration": "2s", "warmup": "0s"}, "services": services, "traffic": traffic})
    checked, resolve = [], ranking._SensitivityStudy._resolve
    monkeypatch.setattr(ranking._SensitivityStudy, "_resolve", lambda *given: checked.append(given) or resolve(*given))
    together = sim.rank(scenario, "mean", budget=64, workers=1)
    count = len(checked)
    monkeypatch.setattr(ranking, "MIN_ALIKE", len(services) + 1)
    assert together.effects and together.effects == sim.rank(scenario, "mean", budget=64, workers=1).effects
    assert count < len(checked) - count
