"""The first test of a lab: a search for a counterexample. Its budget counts work, not time."""

from collections.abc import Callable

from sim.core.shell import join_command
from sim.core.words import listed
from sim.engine.measures.workloads import guarantees
from sim.scenario.editing.overrides import set_options
from sim.search.budget import RunBudget
from sim.search.challenges.definition import ChallengeDefinition
from sim.search.challenges.grading import GradedTest
from sim.search.challenges.submissions import load_submission
from sim.search.counterexamples.campaign import Campaign
from sim.search.counterexamples.plans import Planner

MOST_RUNS, MOST_COST = 300, 120_000
"""The search ends with whichever comes first: the runs, or their work in turns of processes. Shrinking is extra."""


def search_tests(lab: ChallengeDefinition, file: str, seed: int, progress: Callable[[str], None]) -> list[GradedTest]:
    """Return the search's test of the loaded solution, or no test if the goal has no guarantee. Raises: DsimError."""
    forbidden = {claim.metric for claim in lab.goal if not claim.limit}
    sought = [name for name, measure in guarantees().items() if measure.claim in forbidden]
    if not sought:
        return []
    system, kinds = load_submission(lab.scenario_text, file, lab.start, ()), lab.search_faults
    result = Campaign(Planner(system), sought, kinds, (), seed, RunBudget(MOST_RUNS, 1, progress), MOST_COST).run()
    if result.is_interrupted:
        raise KeyboardInterrupt
    name = f"a search tries {listed(kinds) or 'orders of operations'}"
    if not result.findings:
        doubt = f"; too few runs could check {listed(result._open)}" if result._open else ""
        return [GradedTest(name, True, f"no violation of {listed(sought, 'or')} was found{doubt}", result.runs)]
    found = result.findings[0]
    overrides = found.scenario.overrides[len(system.scenario.overrides) :]
    changes = ["failures=null", *overrides] if lab.start.value_in_file("failures") else overrides
    command = join_command(["dsim", "run", file, *set_options(system.scenario, changes)])
    return [GradedTest(name, False, found.text, result.runs, "", command, overrides, _steps=tuple(found._steps()))]
