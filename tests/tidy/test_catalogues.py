"""Whatever is registered also appears in the files that are written by hand. Each failure names the file to edit."""

import re
from collections.abc import Iterator

import sim
from benchmarks.gallery import changed_scenarios
from sim.model import Model
from sim.model.balancing import POLICIES
from sim.model.limits import LIMITS
from sim.model.steps.call import Call
from tests.tidy.sources import ROOT


def built_in(*registries: dict[str, type]) -> set[str]:
    """Return the names of dsim's own kinds, without their versions."""
    kinds = [entry for registry in registries for entry in registry.items()]
    return {name.partition("@")[0] for name, kind in kinds if kind.__module__.startswith("sim.")}


def missing_from(names: set[str], document: str) -> list[str]:
    return sorted(names - set(re.findall(r"\w+", (ROOT / document).read_text("utf-8"))))


def calls_of(model: Model) -> Iterator[Call]:
    steps = [step for service in model.services for endpoint in service.endpoints for step in endpoint.steps]
    yield from (call for step in steps for call in step.calls_made())


def test_all_balancers_are_there() -> None:
    """Except those for which a scenario must give a value, such as weights."""
    usable = {
        name: kind for name, kind in POLICIES.items() if None not in [p.default for p in kind.parameters.values()]
    }
    scenario = sim.load(ROOT / "scenarios/all-balancers.yaml")
    used = {call.policy.balance.policy for name in scenario.variants for call in calls_of(scenario.resolve(name))}
    missing = sorted(built_in(usable) - {name.partition("@")[0] for name in used})
    assert not missing, f"add a variant for each of {missing} to scenarios/all-balancers.yaml"


def test_the_manual_describes_every_balancer_and_limit() -> None:
    for kinds, page in ((POLICIES, "docs/guide/balancing.md"), (LIMITS, "docs/guide/services.md")):
        missing = missing_from(built_in(kinds), page)
        assert not missing, f"describe {missing} in {page}"


def test_the_recorded_outputs_belong_to_the_current_gallery_files() -> None:
    changed = changed_scenarios()
    assert not changed, f"results/digests.toml is out of date for {changed}; run make generated"
