"""Scenarios refer by name to policies and behaviours from a user's plugin file."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from sim.core.errors import ScenarioErrors
from sim.model import BalancerChoice
from sim.model.balancing import POLICIES
from sim.model.steps.behaviour import Behaviour
from sim.scenario import load

PLUGIN = """\
from sim.model.balancing import Policy, register
from sim.core.distributions import Parameter

@register
class StickyFirst(Policy):
    name = "sticky_first"
    parameters = {"patience": Parameter("duration", "how long to stick", default=0.5, at_least=0)}

    def pick(view):
        return view[0]

def handle(env, request):
    yield env.timeout(1.0)
"""
SCENARIO = """\
scenario: s
services:
  api:
    endpoints:
      buy: {behaviour: "language_plugin:handle", calls: [db, {call: db, timeout: 1s}]}
    calls: {db: {balance: sticky_first}}
  db: {io: 5ms}
traffic:
  users: {to: api, arrivals: poisson(9/s), balance: {sticky_first: {patience: 250ms}}}
"""


def variants(own: str) -> str:
    return f"""\
scenario: s
services: {{api: {{io: 5ms}}}}
traffic: {{users: {{to: api, arrivals: poisson(9/s)}}}}
variants:
  plain: {{}}
  own: {{traffic: {{users: {own}}}}}
"""


@pytest.fixture
def files(tmp_path: Path) -> Iterator[tuple[Path, Path]]:
    """A scenario and its plugin, whose module has a name of its own in every test: plugins are not unloaded."""
    scenario, plugin = tmp_path / "s.yaml", tmp_path / f"{tmp_path.name}.py"
    scenario.write_text(SCENARIO.replace("language_plugin", plugin.stem))
    plugin.write_text(PLUGIN)
    yield scenario, plugin
    POLICIES.pop("sticky_first", None)


def test_a_plugin_is_found_by_its_names(files: tuple[Path, Path]) -> None:
    scenario, plugin = files
    model = load(scenario, plugins=[plugin]).resolve("baseline")
    assert model.sources[0].policy.balance == BalancerChoice("sticky_first", {"patience": 0.25})
    [behaviour] = model.services[0].endpoints[0].steps
    assert isinstance(behaviour, Behaviour)
    assert behaviour.function == f"{plugin.stem}:handle"
    assert [call.policy.timeout_s for call in behaviour.calls] == [None, 1.0]
    assert behaviour.calls[0].policy.balance == BalancerChoice("sticky_first", {"patience": 0.5})


def test_an_unloaded_plugin_name_is_reported_with_the_plugin_option(files: tuple[Path, Path]) -> None:
    scenario, plugin = files
    with pytest.raises(ScenarioErrors) as caught:
        load(scenario)
    behaviour, at_the_caller, at_the_source = caught.value.messages
    assert f"no plugin {plugin.stem} is loaded" in behaviour
    assert behaviour.endswith(f"add --plugin {plugin.name}")
    assert "got the unknown balancing policy sticky_first" in at_the_caller
    assert "a balancing policy of your own needs --plugin FILE.py" in at_the_source


def test_a_function_missing_from_the_plugin_is_reported(files: tuple[Path, Path]) -> None:
    scenario, plugin = files
    scenario.write_text(scenario.read_text("utf-8").replace(":handle", ":handel"), "utf-8")
    with pytest.raises(ScenarioErrors, match=rf"{plugin.stem}\.py has no function handel; did you mean handle\?"):
        load(scenario, plugins=[plugin])


def test_variants_without_the_plugins_names_load_without_it(files: tuple[Path, Path]) -> None:
    scenario, plugin = files
    scenario.write_text(variants("{balance: sticky_first}"))
    found = load(scenario)
    assert found.variants == ("plain", "own")
    assert found.resolve("plain").sources[0].policy.balance == BalancerChoice("round_robin")
    with pytest.raises(ScenarioErrors, match=r"s\.yaml:6: .*the unknown balancing policy sticky_first.*--plugin"):
        found.resolve("own")
    assert load(scenario, plugins=[plugin]).resolve("own").sources[0].policy.balance.policy == "sticky_first"


def test_a_plugin_policy_may_have_a_name_similar_to_another(files: tuple[Path, Path]) -> None:
    scenario, _ = files
    scenario.write_text(variants("{balance: my_random}"))
    assert load(scenario).resolve("plain").sources[0].policy.balance == BalancerChoice("round_robin")


def test_other_errors_are_reported_along_with_a_missing_plugin(files: tuple[Path, Path]) -> None:
    scenario, _ = files
    scenario.write_text(variants("{balance: sticky_first, timeout: soon}"))
    with pytest.raises(ScenarioErrors) as caught:
        load(scenario)
    assert len(caught.value.messages) == 2
