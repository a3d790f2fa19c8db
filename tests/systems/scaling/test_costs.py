"""Instance-hours, worked out by hand."""

from dataclasses import replace

import pytest

from sim.core.distributions import Constant
from sim.engine import Run
from sim.engine.measures.instance_hours import instance_hours
from sim.engine.observed.outline import PlacedName, ServiceOutline
from sim.model import Start
from tests.engine.lifecycle.test_spares import pair
from tests.model.nodes.told import with_acts
from tests.validation.reference.build import crash

API = (ServiceOutline("x", (PlacedName("x-0"),), (PlacedName("x-1"),)),)


def hours(run: Run, span: tuple[float, float] | None = None) -> float:
    """In seconds, which are easier to add up."""
    return 3600.0 * instance_hours(run, API, span)


def test_an_instance_costs_from_its_start_to_its_end() -> None:
    """x-1 is started at 2, up at 5, told to stop at 10 and gone at 12. x-0 runs for all the 30 s, though it is dead for
    some of them."""
    model = pair(crash("x-0", 20.0, 5.0), start=Start(Constant(3.0), None), drain_s=2.0)
    run = with_acts(model, (2.0, "start_instance", ("x-1",)), (10.0, "stop_instance", ("x-1",)))
    assert hours(run) == pytest.approx(30.0 + 10.0)
    assert hours(run, (4.0, 11.0)) == pytest.approx(14.0)
    assert hours(run, (12.0, 20.0)) == pytest.approx(8.0)


def test_an_instance_stopped_while_booting_costs_until_it_stops() -> None:
    model = pair(start=Start(Constant(9.0), None))
    run = with_acts(model, (2.0, "start_instance", ("x-1",)), (6.0, "stop_instance", ("x-1",)))
    assert hours(run) == pytest.approx(30.0 + 4.0)


def test_initial_instances_may_be_stopped_too() -> None:
    model = pair()
    service = replace(model.services[0], instances=model.services[0].all_instances, spare=(), stoppable=1)
    run = with_acts(replace(model, services=(service,)), (10.0, "stop_instance", ("x-1",)))
    places = (ServiceOutline("x", (PlacedName("x-0"), PlacedName("x-1"))),)
    assert 3600.0 * instance_hours(run, places) == pytest.approx(30.0 + 10.0)
    assert run.scope("source", "u").total.outcomes["ok"] == 20
