"""Static analysis states nothing as a fact that depends on Python code, which it cannot see."""

import pytest

import sim
from sim.scenario.analysis.outlook import Outlook, outlook
from sim.search.linting.rules.no_timeout import no_timeout
from sim.search.system import LintedSystem
from sim.search.work import PYTHON_STEP_EVENTS, python_events_per_run
from sim.ui.report.commands.lint import untried_and_unexplained_notes


@pytest.fixture(params=["process", "handler"])
def system(request):
    class Relay(sim.Process):
        async def main(self):
            await self.call("db")

    def relay(request):
        yield request.call("db")

    system = sim.System(run={"duration": "2s"})
    system.service("db", io="1ms")
    code = {"process": Relay} if request.param == "process" else {"handler": relay}
    system.service("api", calls={"db": {"deadline": "1s"}}, **code)
    system.service("web", steps=[{"call": "api"}])
    system.traffic("users", to="web", arrivals="poisson(100/s)")
    return system


def test_explain_names_no_bottleneck_and_gives_an_upper_bound(system):
    unknown = "The bottleneck is not known: this analysis cannot see the Python code of api. `dsim run` measures it."
    assert sim.explain(system).verdict == (unknown,)
    system.service("web", steps=[{"cpu": "2ms"}, {"call": "api"}])
    bound = "Throughput is at most 500/s, 5 times the declared 100/s, because of the cores of web-host-1."
    assert sim.explain(system).verdict == (unknown, bound)


def test_a_stored_saturation_range_says_what_it_ignores(system):
    stored = Outlook.from_json(outlook(system.to_scenario(), "baseline").to_json())
    assert "ignores that the Python code of api" in stored.saturation.sentence


def test_a_deadline_of_a_call_from_python_gives_a_limit_its_effect(system):
    system.set({"services.db.limit": "deadline"})
    assert sim.explain(system).idle == ()


def test_lint_charges_for_python_and_says_what_it_cannot_see(system):
    assert python_events_per_run(system.to_scenario().resolve("baseline")) == 2 * 100 * PYTHON_STEP_EVENTS
    notes = untried_and_unexplained_notes(sim.lint(system, budget="1runs", workers=1))
    assert any("the Python code of api" in note for note in notes)


def test_lint_does_not_claim_that_python_code_lacks_a_timeout(system):
    system.set({"services.api.calls.db.deadline": None, "services.db.instances": 2})
    system.service("web", steps=[{"call": "api"}, {"call": "db", "timeout": "1s"}])
    titles = [suspicion.title for suspicion in no_timeout(LintedSystem(system.to_scenario(), "baseline", ""))]
    assert titles == ["api may wait for db without a timeout"]
