"""`help(sim)` and tab completion lead to the public interface."""

import pydoc
import re
import textwrap

import pytest

import sim
from tests.tidy.sources import members_on_page

SCENARIO = """
run: {duration: 2s, warmup: 0s, replications: 2}
services: {api: {cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(50/s)}}
variants: {one: {}, two: {services.api.instances: 2}}
"""


@pytest.fixture(scope="module")
def objects() -> dict[str, object]:
    scenario = sim.load_text(SCENARIO, "small")
    results = sim.run(scenario, workers=1)
    return {"Scenario": scenario, "Results": results, "Comparison": results.compare(), "Selection": results.select()}


@pytest.mark.parametrize("name", ["Scenario", "Results", "Comparison", "Selection"])
def test_completion_offers_what_the_reference_lists(objects: dict[str, object], name: str) -> None:
    listed = members_on_page("results.md", name)
    assert {member for member in dir(objects[name]) if not member.startswith("_")} == listed
    assert all(hasattr(objects[name], member) for member in getattr(objects[name], "_internal", ()))


def test_internal_members_of_results_are_hidden(objects: dict[str, object]) -> None:
    assert not {"scratch", "with_extras", "outlook", "outlooks"} & set(dir(objects["Results"]))


@pytest.mark.slow
def test_help_opens_with_an_example_of_run_compare_and_select(capsys: pytest.CaptureFixture[str]) -> None:
    first_screen = "\n".join(pydoc.plain(pydoc.render_doc(sim)).splitlines()[:20])
    assert re.search(r"sim\.run\(.*\.compare\(.*\.select\(", first_screen, re.S)
    exec(textwrap.dedent("\n".join(re.findall("^    .*", sim.__doc__, re.M))), {})
    assert "Compared with" in capsys.readouterr().out
