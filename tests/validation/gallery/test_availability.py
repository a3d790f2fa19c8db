"""Zones: measured availability against the k-of-n formula, or another model where that does not apply."""

from collections.abc import Sequence
from functools import cache

import numpy as np
import pytest
from scipy import stats

import sim
from sim.core.statistics import Estimate, mean_estimate
from sim.engine.observed.outline import FaultOutline
from sim.engine.observed.run import Run
from sim.experiment.state_runs import WeightedStates, simulate_requests
from sim.experiment.states import States
from tests.validation.gallery.gallery import FOLDER, available, results

HOSTS, NEEDED = 6, 3
ZONES = {"one_zone": ("a",), "two_zones": ("a", "b"), "three_zones": ("a", "b", "c")}
HOST, ZONE = 60 / 60.5, 180 / 180.25
"""Share of the time that a host, and a zone, is up: mtbf / (mtbf + mttr)."""
MONTH_MIN = 30 * 24 * 60
BEYOND = "availability/beyond-k-of-n"
OFTEN = (
    "run={duration: 1h, warmup: 10min, window: 10s, seed: 5, long_run: none}",
    "failures.hosts die.mtbf=exponential(5min)",
    "failures.hosts die.mttr=exponential(40s)",
    "failures.zones go dark.mtbf=exponential(15min)",
    "failures.zones go dark.mttr=exponential(100s)",
)
"""Faults so frequent that a full simulation meets their overlaps."""
OFTEN_HOST, OFTEN_ZONE = 300 / 340, 900 / 1000


def closed_form(zones: int, host: float = HOST, zone: float = ZONE) -> np.ndarray:
    """P(j of six hosts up), j = 0 … 6: zones fail independently, and hosts in a zone that is up."""
    each = HOSTS // zones
    of_one = zone * stats.binom.pmf(np.arange(each + 1), each, host)
    of_one[0] += 1 - zone
    found = np.ones(1)
    for _ in range(zones):
        found = np.convolve(found, of_one)
    return found


@cache
def states(file: str, variant: str) -> States:
    return sim.states(sim.load(FOLDER / f"{file}.yaml"), variant)


@cache
def weighted(file: str, variant: str) -> WeightedStates:
    return simulate_requests(states(file, variant), replications=3)


def answered(file: str, variant: str) -> dict[int, float]:
    """Share of requests answered, by the number of hosts that are up."""
    return {run.state.up["api"]: run.availability["users"].value for run in weighted(file, variant).runs}


def agrees(estimate: Estimate, true: float, factor: float = 1.6) -> bool:
    """Within an interval of 99.7 %."""
    return abs(estimate.value - true) <= factor * estimate.half_width


# Where it applies -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("variant", ZONES)
def test_time_with_enough_hosts_is_k_of_n(variant: str) -> None:
    true = closed_form(len(ZONES[variant]))
    found = states("availability/zones", variant)
    enough = found.at_least("api", NEEDED)
    assert agrees(enough, float(true[NEEDED:].sum()))
    assert enough.half_width < 0.25 * (1 - true[NEEDED:].sum()), "too few episodes to tell"
    for state in found.states:
        assert agrees(state.probability, true[state.up["api"]], 2.0), state.label


def share_up(run: Run) -> float:
    """Of measured windows, those in which at most a tenth of what ended was not good."""
    series = run.series[(run.series["kind"] == "source") & (run.series["window_start_s"] < run.duration_s)]
    series = series[series["window_start_s"] >= run.warmup_s]
    return float((series["good"] >= 0.9 * (series["good"] + series["failed"])).mean())


def share_with_enough(run: Run, faults: Sequence[FaultOutline]) -> float:
    """Of the measured time, by the episodes of this run, in steps of a second."""
    times_s = np.arange(run.warmup_s, run.duration_s) + 0.5
    hosts_of = {fault.name: [host for _, host in fault.takes_down] for fault in faults}
    down = {f"app-{number + 1}": np.zeros(len(times_s), bool) for number in range(HOSTS)}
    for name, start_s, end_s in run.faults:
        for host in hosts_of[name]:
            down[host] |= (start_s <= times_s) & (times_s < end_s)
    return float((HOSTS - sum(is_down.astype(int) for is_down in down.values()) >= NEEDED).mean())


@pytest.mark.parametrize("variant", ZONES)
def test_a_simulation_with_requests_is_up_while_enough_hosts_are(variant: str) -> None:
    """On the episodes of each replication, so that their chance is on both sides. What is left is that downtime is
    known to a window of 10 s, and that callers notice a dead host by their timeouts."""
    ran = results("availability/zones", 4, *OFTEN)
    runs, faults = ran.of(variant), ran.models[variant].faults
    enough = [share_with_enough(run, faults) for run in runs]
    difference = mean_estimate([share_up(run) - share for run, share in zip(runs, enough, strict=True)])
    missing = 1 - closed_form(len(ZONES[variant]), OFTEN_HOST, OFTEN_ZONE)[NEEDED:].sum()
    assert 1 - np.mean(enough) > 0.3 * missing, "nothing happened"
    assert abs(difference.value) < 0.15 * missing


@pytest.mark.parametrize("variant, formula_min", [("one_zone", 60), ("two_zones", 3), ("three_zones", 0.3)])
def test_the_texts_quote_the_formula(variant: str, formula_min: float) -> None:
    assert float(f"{MONTH_MIN * closed_form(len(ZONES[variant]))[:NEEDED].sum():.1g}") == formula_min


@pytest.mark.slow
def test_two_hosts_still_serve_most_requests() -> None:
    of_state = answered("availability/zones", "two_zones")
    assert all(of_state[up] > 0.98 for up in (3, 4, 5, 6))
    assert 0.5 < of_state[2] < 0.9


@pytest.mark.slow
def test_with_three_zones_most_requests_fail_while_enough_hosts_are_up() -> None:
    """A shortage of hosts can at most fail all of its requests."""
    failed = 1 - weighted("availability/zones", "three_zones").availability["users"].value
    assert 2 * closed_form(3)[:NEEDED].sum() < failed < 1.5 / MONTH_MIN


@pytest.mark.slow
def test_in_one_zone_all_or_nothing_is_up() -> None:
    assert agrees(weighted("availability/zones", "one_zone").availability["users"], closed_form(1)[NEEDED:].sum(), 2.0)


@pytest.mark.slow
@pytest.mark.parametrize("variant", ZONES)
def test_requests_answered_are_those_of_each_state(variant: str) -> None:
    """Directly, and from the closed form's probabilities with what is answered in each state."""
    ran = results("availability/zones", 4, *OFTEN)
    direct = ran._estimates(variant, "users")["availability"]
    of_state = {0: 0.0, 1: 0.27} | answered("availability/zones", "two_zones")
    probabilities = closed_form(len(ZONES[variant]), OFTEN_HOST, OFTEN_ZONE)
    assert agrees(direct, sum(p * of_state[up] for up, p in enumerate(probabilities)))
    assert direct.half_width < 0.1


# Where it does not ----------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("variant, tries", [("one_try", 1), ("three_tries", 3)])
def test_random_balancing_loses_the_requests_sent_to_dead_hosts(variant: str, tries: int) -> None:
    """1 - (dead / 6)^tries, while there are hosts enough."""
    of_state = answered(BEYOND, variant)
    for up in (5, 4):
        assert of_state[up] == pytest.approx(1 - (1 - up / HOSTS) ** tries, abs=0.025), up


@pytest.mark.parametrize("variant", ZONES)
def test_with_one_try_six_hosts_are_as_available_as_one(variant: str) -> None:
    """Whatever the zones: the mean share of hosts that are up."""
    probabilities = closed_form(len(ZONES[variant]))
    assert probabilities @ np.arange(HOSTS + 1) / HOSTS == pytest.approx(HOST * ZONE)
    if variant == "three_zones":
        assert weighted(BEYOND, "one_try").availability["users"].low < HOST * ZONE
        assert weighted(BEYOND, "one_try").availability["users"].value > HOST * ZONE - 0.005  # queues overflow too


@pytest.mark.slow
def test_a_busy_system_needs_five_and_a_zone_outage_leaves_four() -> None:
    of_state = answered(BEYOND, "busy")
    assert of_state[5] > 0.98 and of_state[4] < 0.8
    assert weighted(BEYOND, "busy").availability["users"].high < closed_form(3)[NEEDED:].sum()


@pytest.mark.slow
def test_behind_long_queues_the_storm_outlasts_the_outage() -> None:
    """The long run cannot tell how long the storm lasts, so their interval reaches down to 0."""
    outage = "{dark: {outage: {zone: b}, at: 3min, for: 1min}}"
    late_s = 8 * 60.0
    scenario = sim.load(FOLDER / f"{BEYOND}.yaml", ["run.duration=10min", "run.warmup=1min", f"failures={outage}"])
    ran = sim.run(scenario, replications=3, variants=["busy", "busy_long_queue"])
    assert min(available(run, "users", late_s) for run in ran.of("busy")) > 0.99
    assert max(available(run, "users", late_s) for run in ran.of("busy_long_queue")) < 0.1
    assert weighted(BEYOND, "busy_long_queue").availability["users"].low == 0.0
    assert weighted(BEYOND, "busy").availability["users"].low > 0.9


def test_a_common_cause_fails_all_hosts_at_once() -> None:
    """Hosts that all die with rate β / mtbf, beside the zones and their own deaths."""
    beta, mtbf_s, mttr_s = 0.2, 60 * 86_400.0, 12 * 3600.0
    own = mtbf_s / (mtbf_s + (1 - beta) * mttr_s)
    no_cause = mtbf_s / (mtbf_s + beta * mttr_s)
    enough = states(BEYOND, "shared_cause").at_least("api", NEEDED)
    assert agrees(enough, no_cause * closed_form(3, host=own)[NEEDED:].sum())
    assert enough.high < closed_form(3)[NEEDED:].sum() - 0.001
