"""Searches on a system of 5,000 requests a second, and searches that are stopped early."""

from pathlib import Path

import pytest

import sim
from sim.search.capacity.load_search import SCOUT_REPLICATIONS
from sim.search.linting.suspects import collect_suspicions
from sim.search.system import LintedSystem
from sim.ui.report.commands.capacity import capacity_caveats

CHAT = Path(__file__).parent / "causes" / "large" / "chat.yaml"
API = {
    "run": {"duration": "20s", "replications": 3},
    "services": {"api": {"cpu": "exponential(10ms)"}},
    "traffic": {"users": {"to": "api", "arrivals": "poisson(50/s)"}},
}


@pytest.mark.slow
def test_a_dead_host_is_not_mistaken_for_load_imbalance() -> None:
    scenario = sim.load(CHAT, ["run.duration=40s"])
    cause = sim.why(sim.run(scenario, variants=["consul_down"], replications=1, workers=1))["consul_down"]
    assert "message-1" in cause.summary and "consul last hears from a quorum" in cause.summary
    assert "load imbalance" not in [factor.mechanism for factor in cause.factors]
    assert cause.fix.after < 0.1 * cause.fix.before and "normal operation" not in cause.fix.sentence


@pytest.mark.slow
def test_lint_finds_the_reconnect_storm() -> None:
    scenario = sim.load(CHAT)
    titles = [one.title for one in collect_suspicions(LintedSystem(scenario, "peak", "chat.yaml"))]
    assert len(set(titles)) == len(titles)
    (finding,) = sim.lint(scenario, rules=["reconnect_storm"], workers=1).findings
    assert list(finding.cure.changes) == ["traffic.sockets.long_lived.backoff"]


def test_a_capacity_search_gives_its_bracket_when_the_budget_ends() -> None:
    found = sim.capacity(API, "p99 < 100ms", budget="12runs", workers=1)
    (capacity,) = found
    assert 12 - SCOUT_REPLICATIONS < capacity.stopped_after <= 12 and capacity.confirmation is None
    assert capacity.load.low == max(point.load for point in capacity.curve if point.holds)
    assert capacity.load.high == min(point.load for point in capacity.curve if not point.holds)
    assert any("partial answer" in text for text in capacity_caveats(found))


def test_a_capacity_search_gives_what_it_knows_after_an_interrupt() -> None:
    def interrupt(state) -> None:
        if state.holds:
            raise KeyboardInterrupt

    found = sim.capacity(API, "p99 < 100ms", progress=interrupt, workers=1)
    assert found.is_interrupted and "at least 20/s" in sim.report.capacity_document(found)["answers"][0]


def test_a_search_for_a_size_gives_what_it_knows_when_the_budget_ends() -> None:
    found = sim.least(API, "p99 < 100ms", "services.api.instances=1..16", budget="6runs", workers=1)
    assert found.sentences[0] == "services.api.instances: so far, p99 < 100ms holds with 8"
