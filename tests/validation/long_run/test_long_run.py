"""The long-run method against closed forms, and against full simulations of the same timelines."""

import pytest

from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES
from tests.validation.long_run import closed_forms, storms, systems, timers

CASES, SYSTEMS, TIMERS = range(2000, 2200), range(30), range(60)
LEAST_DOWNTIME = 1e-6


@pytest.mark.verification
def test_of_200_closed_forms_the_interval_covers_180_and_is_narrow():
    cases = list(map(closed_forms.case, CASES))
    found = [(case, closed_forms.claimed_errors(case)) for case in cases]
    assert sum(errors.low <= case.unavailability <= errors.high for case, errors in found) >= 180
    notable = [(case, errors) for case, errors in found if case.unavailability > LEAST_DOWNTIME]
    assert len(notable) > 150
    assert [case.name for case, errors in notable if errors.half_width > case.unavailability / 4] == []


@pytest.mark.verification
def test_of_30_systems_27_are_within_15_percent_of_a_full_simulation():
    outcomes = list(map(systems.both_methods, SYSTEMS))
    assert all(outcome.full > 0.0 for outcome in outcomes)
    assert sum(outcome.estimate == pytest.approx(outcome.full, rel=0.15) for outcome in outcomes) >= 27


@pytest.mark.verification
@pytest.mark.parametrize("number", [11, 13])
def test_the_interval_allows_for_instances_that_have_moved(number):
    outcome = systems.both_methods(number)
    assert outcome.low <= outcome.full <= outcome.high


@pytest.mark.verification
def test_the_interval_covers_a_retry_storm_that_only_some_outages_have():
    outcome = storms.both_methods(storms.MEANS_PER_S[1])
    assert 0.0 < outcome.low <= outcome.full <= outcome.high


@pytest.mark.verification
def test_of_60_systems_with_a_timer_54_are_covered_and_no_verdict_is_wrong():
    outcomes = list(map(timers.both_methods, TIMERS))
    assert sum(outcome.is_covered for outcome in outcomes) >= 54
    assert not any(outcome.is_wrong for outcome in outcomes)
    assert sum(outcome.verdict == "undecided" for outcome in outcomes) <= 6


def test_the_systems_have_every_kind_of_fault_and_registry():
    trees = list(map(systems.system, SYSTEMS))
    built_in = {kind for kind, form in FAULT_FORMS.items() if form.__module__.startswith("sim.")}
    assert {kind for tree in trees for kind in tree["failures"]} == built_in
    assert {tree["registry"] for tree in trees} == set(systems.REGISTRY_KINDS)
    assert set(systems.REGISTRY_KINDS) == {name for name, kind in REGISTRIES.items() if kind.__module__[:4] == "sim."}


@pytest.mark.slow
@pytest.mark.parametrize("number", [0, 1, 3, 5, 6])
def test_a_closed_form(number):
    case = closed_forms.case(number)
    errors = closed_forms.claimed_errors(case)
    assert abs(errors.value - case.unavailability) <= 1.5 * errors.half_width < 0.4 * case.unavailability


@pytest.mark.slow
@pytest.mark.parametrize("number", [1, 7])
def test_a_system(number):
    outcome = systems.both_methods(number)
    assert outcome.estimate == pytest.approx(outcome.full, rel=0.15)


@pytest.mark.parametrize("number", [2, 4, 6, 13, 37])
def test_a_system_with_a_timer(number):
    outcome = timers.both_methods(number)
    assert outcome.is_covered and outcome.verdict == outcome.right_verdict
