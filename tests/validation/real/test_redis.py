"""The hit ratio of real Redis servers, on the same keys; see the README beside this."""

from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from sim.engine import Simulation
from sim.scenario import load

FOLDER = Path(__file__).parent
MEASURED = pd.read_csv(FOLDER / "data/redis.csv", keep_default_na=False).to_dict("records")
RUN_S, VALUE_BYTES = 60, 500


@pytest.mark.parametrize("case", MEASURED, ids=lambda case: "{version}-{megabytes}MB-{ttl}-{evict}".format(**case))
def test_hit_ratio_and_number_of_keys(case: dict[str, Any]) -> None:
    """Hits within half a point. The keys show that entries take as much memory as there, and go when they expire."""
    kind = f"redis@{case['version'].rpartition('.')[0]}"
    overrides = {
        "stores.hot": f"{{{kind}: {{nodes: cache, memory: {case['megabytes']}MiB, evict: {case['evict']}}}}}",
        "services.app.calls.db.cache.shared.ttl": case["ttl"],
        "traffic.shoppers.arrivals": f"constant({case['per_s']}/s)",
    }
    simulation = Simulation(load(FOLDER / "redis.yaml", overrides).resolve("baseline"))
    calls = simulation.run().scope("call", "app.main → hot.get (db.main)")
    requests = RUN_S * case["per_s"]
    assert calls.cohort.outcomes["ok"] == requests
    assert calls.cached["hits"] / requests == pytest.approx(case["hits"] / requests, abs=0.005)
    keys = int(simulation.tables.state["cache"]["held"][0]) // VALUE_BYTES
    assert keys == pytest.approx(case["keys"], rel=0.005 if case["ttl"] == "none" else 0.03)
