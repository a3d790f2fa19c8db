"""`break` finds and shrinks each planted bug, and finds nothing in the correct examples."""

from dataclasses import replace

import pytest

import sim
from sim.answer.claims import claim_lines
from sim.core._user_random import seeded_random
from sim.experiment._events import claimed_guarantees
from sim.search._counterexamples.mutations import FAULT_WEIGHTS, Mutator
from sim.search._counterexamples.trials import Plan, Trials
from sim.search.system import LintedSystem
from tests.validation.protocols.bugs import BUGS, CORRECT, FOLDER

pytestmark = pytest.mark.slow
SEEDS, BLOCK = 1000, 250


def load_example(name):
    return sim.load(FOLDER / f"{name}.yaml", plugins=[FOLDER / f"{name}.py"])


@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_found_shrunk_and_replayed(name, tmp_path):
    path, plugin = BUGS[name].plant(tmp_path)
    [found] = sim.break_(sim.load(path, plugins=[plugin]), variant=BUGS[name].variant, budget=1000).findings
    assert len(found.operations) <= 10
    lines = claim_lines(sim.run(found.scenario, workers=1))
    assert any(line.startswith(f"✗ {found.guarantee} fails") for line in lines)


@pytest.mark.parametrize("example, variant", CORRECT)
def test_the_search_finds_nothing_in_a_correct_protocol(example, variant):
    result = sim.break_(load_example(example), variant=variant)
    assert result.is_complete and not result.findings, result
    assert result.fault_kinds == list(FAULT_WEIGHTS)


@pytest.mark.parametrize("first_seed", range(1, SEEDS, BLOCK))
@pytest.mark.parametrize("example, variant", CORRECT)
def test_a_correct_protocol_passes_many_seeds_with_random_faults(example, variant, first_seed):
    system = LintedSystem(scenario := load_example(example), variant, example)
    trials = Trials(system, claimed_guarantees(scenario.expectations, variant), lambda text: None)
    mutator = Mutator(system.model, list(FAULT_WEIGHTS), seeded_random(first_seed, 0, "faults"))
    pilot, decided = trials.run(Plan(first_seed, 2.0)), 0
    for seed in range(first_seed, first_seed + BLOCK):
        plan = Plan(seed, 2.0)
        for _ in range(3):
            plan = mutator.extend(replace(pilot, plan=plan), iter(()))
        trial = trials.run(plan)
        assert trial.outcomes and trial.violation() is None, trials.overrides(plan)
        decided += not any(outcome.text for outcome in trial.outcomes)
    assert decided > 0.9 * BLOCK
