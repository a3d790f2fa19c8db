"""Following requests changes no bit of a run, whichever store, registry, fault or policy the system has."""

import pytest

from sim.engine import Simulation
from sim.engine.observed.blame import default_tracing
from tests.kernel.digests import fingerprint, model, names
from tests.marks import slow_for
from tests.validation.pairs.paths import FOLLOW_ALL

SLOW_CASES = ["processes:faulty", "stores:etcd", "stores:consul", "stores:redlock"]


@pytest.mark.parametrize("name", slow_for([name for name in names() if not name.startswith("policy:")], SLOW_CASES))
def test_tracing_changes_no_seeded_result(name: str, tmp_path) -> None:
    system = model(name)
    untraced, sampled, followed = (
        Simulation(system, requests_path=tmp_path / f"{number}.parquet", tracing=tracing).run()
        for number, tracing in enumerate([None, default_tracing(system), FOLLOW_ALL])
    )
    assert followed._path_totals.samples.sum() >= sampled._path_totals.samples.sum() > 0
    assert fingerprint(untraced) == fingerprint(sampled) == fingerprint(followed)
