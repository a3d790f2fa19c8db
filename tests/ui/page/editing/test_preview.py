"""In a comparison, sliders preview the designs that Keep changes writes."""

from itertools import permutations

import pytest

from sim.scenario import load_text
from sim.ui.page.controls.injected_faults import scenario_of_state, state_overrides
from sim.ui.page.editing.canvas import Gesture, draw
from sim.ui.page.editing.link import LinkContent

SCENARIO = """\
services: {web: {instances: 2, cpu: 5ms}}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 1s}}
variants:
  baseline: {}
  copy: {}
  larger: {services: {web: {instances: 4}}, traffic: {users: {retry: {attempts: 2}}}}
"""
CRASH = {"do": "crash", "target": "instance web-1", "at_s": 10.0, "for_s": 5.0}


@pytest.mark.parametrize("shared", [False, True])
@pytest.mark.parametrize(
    "sliders, faults",
    [
        ({"services.web.instances": "3"}, []),
        ({"services.web.cpu": "2ms", "run.load": "150%"}, []),
        ({"traffic.users.retry": "{attempts: 3}", "traffic.users.timeout": "null"}, []),
        ({"services.web.instances": "3"}, [CRASH]),
    ],
)
def test_the_other_design_is_previewed_as_it_is_kept(sliders, faults, shared):
    scenario = load_text(SCENARIO, "design.yaml")
    for selected, other in permutations(scenario.variants, 2):
        state = {"variant": selected, "set": sliders, "acts": faults}
        overrides = tuple(map("=".join, state_overrides(scenario, state).items()))
        kept = draw(
            scenario, LinkContent.from_scenario(scenario), selected, Gesture(overrides=overrides, shared=shared)
        )
        reaching = {key: value for key, value in sliders.items() if shared or key == "run.load"}
        previewed = scenario_of_state(scenario, state | {"variant": other, "set": reaching})
        assert previewed.resolve(other) == load_text(kept["text"], "design.yaml").resolve(other)
