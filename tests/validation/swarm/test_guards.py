"""The invariant checks of breakers and ejections detect corrupted records."""

from pathlib import Path

from sim.engine import Simulation
from tests.validation.swarm.guards import BREAKERS, EJECTIONS, TRIED, cells, ejections, trials
from tests.validation.swarm.snapshot import Snapshot
from tests.validation.swarm.swarm import Knobs, model_of


def test_wrong_records_are_reported(tmp_path: Path) -> None:
    number = 1 + BREAKERS.index("polly@8.7") + len(BREAKERS) * EJECTIONS.index("linkerd")
    simulation = Simulation(model_of(Knobs(1, guards=number)), requests_path=tmp_path / "rows")
    simulation.run()
    snapshot = Snapshot(simulation.tables)
    assert not [*trials(snapshot), *ejections(snapshot)]
    for _, client, _ in cells(snapshot, ("breaker",)):
        client["state"] = TRIED
    assert "breaker" in next(trials(snapshot))
    for _, _, servers in cells(snapshot, ("eject",)):
        servers["state"] = TRIED
    assert any(sentence.startswith("ejection") for sentence in trials(snapshot))
    assert next(ejections(snapshot))
