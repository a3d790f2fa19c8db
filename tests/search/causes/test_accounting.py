"""The accounting reads every scenario that the language allows, and its relaxations are valid changes."""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

import sim
from sim.answer.causes.harm import Harm
from sim.core.errors import DsimError
from sim.scenario import Scenario
from sim.search.causes.reruns import Step, overrides
from tests.scenario.language.test_inert import FORM_CASES, PARAMETERS, folder, load_case, overrides_of  # noqa: F401
from tests.search.causes.candidates import candidates_of
from tests.validation.ordinary.systems import system, text_of

pytestmark = pytest.mark.slow


def check_relaxations(scenario: Scenario, counts: Counter[str]) -> None:
    """Make all requests late, and count the valid relaxations and the error messages of the others."""
    variant = scenario.baseline
    late = [f"traffic.{source.name}.slo={{latency: 1us}}" for source in scenario.resolve(variant).sources]
    scenario = scenario.changed(late, [variant])
    for candidate in candidates_of(sim.run(scenario, replications=1, workers=1), scenario, variant, Harm()):
        assert not {"nan", "inf", "None"} & set(candidate.resource.text.split()), candidate.resource.text
        for relaxation in (one for one in candidate.resource.relaxations if one.changes):
            try:
                scenario.changed(overrides([Step(candidate, relaxation)]), [variant])
                counts["valid"] += 1
            except DsimError as error:
                counts[f"{candidate.mechanism.name}: {error}"] += 1


def cases_of_all_keys() -> list:
    named = [replace(case, values=values) for _, case, ways in PARAMETERS for values in ways.values()]
    return [*FORM_CASES.values(), *named]


def test_every_key_of_the_language(folder: Path) -> None:  # noqa: F811
    """A few relaxations conflict with other settings, such as more cores than the node has. The search skips them."""
    counts = Counter[str]()
    for case in cases_of_all_keys():
        check_relaxations(load_case(case.text, overrides_of(case)[-1], folder)[0], counts)
    assert counts["valid"] >= max(3000, 0.98 * counts.total()), counts


def test_ordinary_systems() -> None:
    counts = Counter[str]()
    for seed in range(1, 21):
        check_relaxations(sim.load_text(text_of(system(seed)), "ordinary.yaml"), counts)
    assert counts["valid"] >= max(200, 0.98 * counts.total()), counts
