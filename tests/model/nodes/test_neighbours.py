"""CPU pressure: noisy neighbours that compete for a node's cores."""

from dataclasses import replace

import pytest

from sim.core.errors import DsimError
from sim.engine import Run
from tests.model.nodes.told import with_acts
from tests.validation.reference.build import cpu, node, service, source, story


def latency_s(run: Run) -> float:
    return run.scope("source", "u").latency.mean_s


STORY = story(node(cores=2.0), service("x", cpu(4.0)), source("u", "x.e", [0.0]))


def test_a_neighbour_takes_no_more_than_its_fair_share() -> None:
    """2 cores, one burst of 4 core-s. A neighbour that wants 1 leaves it a core, and so does one that wants 8."""
    assert latency_s(with_acts(STORY, (1.0, "stress_node", ("n", 1.0)))) == pytest.approx(4.0)
    assert latency_s(with_acts(STORY, (1.0, "stress_node", ("n", 8.0)))) == pytest.approx(4.0)
    one_core = replace(STORY, nodes=(node(cores=1.0),))
    assert latency_s(with_acts(one_core, (1.0, "stress_node", ("n", 8.0)))) == pytest.approx(7.0)


def test_neighbour_demands_add_up_and_are_withdrawn() -> None:
    """1 core. Alone in [0, 1). From 1 on 0.25 is wanted: 0.75 are left. From 2 on 0.5: half. From 3 on 0.25 again; from
    4 on nothing. Done at 4: 1 + 0.75 + 0.5 + 0.75 = 3; the fourth core-second takes until 5."""
    acts = [(at, "stress_node", ("n", 0.25), at + 2.0) for at in (1.0, 2.0)]
    assert latency_s(with_acts(replace(STORY, nodes=(node(cores=1.0),)), *acts)) == pytest.approx(5.0)


def test_a_neighbour_stays_through_a_crash_and_a_pause() -> None:
    """1 core, of which a neighbour wants 8: half is left. The host dies in [1, 2) and pauses in [3, 4): a request of 4
    core-s at 2 gets half a core in [2, 3) and from 4 on; it ends at 11."""
    model = story(node(cores=1.0), service("x", cpu(4.0)), source("u", "x.e", [2.0]))
    acts = [
        (0.5, "stress_node", ("n", 8.0)),
        (1.0, "crash_node", ("n",)),
        (1.9, "restore_node", ("n",)),
        (3.0, "pause_node", ("n",)),
        (4.0, "resume_node", ("n",)),
    ]
    assert latency_s(with_acts(model, *acts)) == pytest.approx(9.0)


def test_a_neighbour_is_not_counted() -> None:
    """Utilization is what the scenario's own processes use."""
    run = with_acts(replace(STORY, run=replace(STORY.run, duration_s=10.0)), (0.0, "stress_node", ("n", 8.0)))
    assert {gauge.kind: gauge.busy_cores_mean for gauge in run.gauges} == pytest.approx({"instance": 0.4, "node": 0.4})


def test_a_neighbour_of_nobody() -> None:
    with pytest.raises(DsimError, match="node 'm' does not exist"):
        with_acts(STORY, (1.0, "stress_node", ("m", 1.0)))
