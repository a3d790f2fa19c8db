"""Every scenario of `valid/` loads, and resolves to what its comments say, as Python about its model `m`."""

from collections.abc import Iterable
from typing import Any

import pytest

from sim import model
from sim.core import distributions, traffic
from sim.model import RETRIED
from sim.model.steps.call import Call
from sim.model.steps.choose import Choose
from sim.model.steps.cpu import Cpu
from sim.model.steps.fail import Fail
from sim.model.steps.io import Io
from sim.model.steps.parallel import Parallel
from sim.model.steps.repeat import Repeat
from sim.scenario import Scenario, load_text
from tests.scenario.files.texts import CLAIM, VALID, texts
from tests.systems.failures.kinds import fault_classes

pytestmark = pytest.mark.quick

SCENARIOS = texts(VALID)
STEPS = (Call, Choose, Cpu, Fail, Io, Parallel, Repeat)


def vocabulary(scenario: Scenario) -> dict[str, Any]:
    """The names that the claims use."""
    m = scenario.resolve(scenario.baseline)

    def named(things: Iterable[Any], name: str) -> Any:
        return next(thing for thing in things if thing.name == name)

    def steps(service: str, endpoint: str | None = None) -> Any:
        endpoints = named(m.services, service).endpoints
        return (endpoints[0] if endpoint is None else named(endpoints, endpoint)).steps

    return {
        **{name: getattr(model, name) for name in dir(model) if name[0].isupper()},
        **fault_classes(),
        **{thing.__name__: thing for thing in STEPS},
        "m": m,
        "scenario": scenario,
        "form": scenario.forms[scenario.baseline],
        "variants": scenario.variants,
        "variant": scenario.resolve,
        "service": lambda name: named(m.services, name),
        "source": lambda name: named(m.sources, name),
        "steps": steps,
        "step": lambda service: steps(service)[0],
        "names": lambda things: [thing.name for thing in things],
        "c": distributions.Constant,
        "distributions": distributions,
        "traffic": traffic,
        "approx": pytest.approx,
        "RETRIED": RETRIED,
    }


def test_there_are_enough_valid_scenarios() -> None:
    assert len(SCENARIOS) >= 150


@pytest.mark.parametrize("name", SCENARIOS)
def test_resolves(name: str) -> None:
    claims = CLAIM.findall(SCENARIOS[name])
    assert claims, "nothing is claimed"
    names = vocabulary(load_text(SCENARIOS[name], f"{name}.yaml", folder=VALID))
    for claim in claims:
        assert eval(claim, names), claim
