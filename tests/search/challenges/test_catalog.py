"""Each challenge passes its reference solution, and fails the tempting wrong ones for the right reason."""

import pytest

import sim
from sim.scenario.diagnostics import scenario_notes
from sim.search.challenges.definition import catalog_files
from tests.search.challenges.solutions import REFERENCE, WRONG

SEEDS = (None, 11, 12)
FAST_CHALLENGES = "tame-the-queue", "thin-link"
WRONG_SOLUTIONS = [(name, mistake) for name, mistakes in WRONG.items() for mistake in mistakes]
INTENDED_NOTES = {"lose-a-zone": ["edge is in no zone, so no outage reaches it"]}


def test_every_challenge_has_its_solutions():
    assert list(catalog_files()) == list(REFERENCE) == list(WRONG) and len(REFERENCE) == 20
    assert all(len(mistakes) >= 2 and "add machines" in mistakes for mistakes in WRONG.values())


@pytest.mark.slow
@pytest.mark.parametrize("name", REFERENCE)
def test_the_reference_passes_and_the_start_fails(name):
    challenge = sim.challenge(name)
    for seed in SEEDS:
        grade = challenge.grade(changes=REFERENCE[name], seed=seed, workers=1)
        assert grade.is_passed, grade.sentences
    assert challenge.grade(workers=1).status == "failed"
    notes = [note.what for note in scenario_notes(challenge.load_scenario())]
    assert challenge.definition.hints and notes == INTENDED_NOTES.get(name, [])
    assert not challenge.check_prediction(0).is_correct


@pytest.mark.parametrize(
    "name, mistake",
    [
        pytest.param(name, mistake, marks=() if name in FAST_CHALLENGES else pytest.mark.slow)
        for name, mistake in WRONG_SOLUTIONS
    ],
)
def test_a_wrong_solution_fails_for_its_reason(name, mistake):
    changes, reason = WRONG[name][mistake]
    grade = sim.challenge(name).grade(changes=changes, seed=SEEDS[1], workers=1)
    assert any(reason in f"{test.name}: {test.measured}" for test in grade.failed_tests), grade.sentences
