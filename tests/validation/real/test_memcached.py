"""The chunks, the number of items and the hits of real memcached servers; see the README beside this."""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.engine import Simulation
from sim.scenario import load
from sim.systems.stores import memcached
from sim.systems.stores.memcached import Memcached
from sim.systems.stores.memcached.slabs import chunk_sizes

FOLDER = Path(__file__).parent
MEASURED = json.loads((FOLDER / "data/memcached.json").read_text("utf-8"))
MIB, HALF_A_PAGE = 1 << 20, 1 << 19


def simulation_of(megabytes: int, overrides: dict[str, str]) -> Simulation:
    memory = {"stores.hot": f"{{memcached: {{nodes: cache, memory: {megabytes}MiB}}}}"}
    return Simulation(load(FOLDER / "memcached.yaml", memory | overrides).resolve("baseline"))


@pytest.mark.parametrize("case", MEASURED["chunks"], ids=lambda case: str(case["growth"]))
def test_chunks_are_those_that_the_server_prints(case: dict[str, Any]) -> None:
    assert list(chunk_sizes(case["growth"])) == case["sizes"]


def test_the_largest_item_size() -> None:
    assert Memcached().largest()[0] == MEASURED["largest"]


@pytest.mark.parametrize(
    "case", [case for case in MEASURED["fitting"] if len(case["sizes"]) == 1], ids=lambda case: case["sizes"][0]
)
def test_the_number_of_items_that_fit_matches_the_measurement(case: dict[str, Any]) -> None:
    """In a run, and for `explain`. Exactly, but for chains of chunks, whose small ends take pages of other classes."""
    (size,), expected = case["sizes"], case["items"]
    traffic = {"traffic.shoppers.arrivals": f"constant({expected / 50}/s)", "traffic.shoppers.key": "null"}
    simulation = simulation_of(case["megabytes"], traffic | {"services.db.response": f"{size}B"})
    simulation.run()
    held = simulation.tables.state["cache"]["held"][0] / size
    assert held == Memcached(memory_bytes=case["megabytes"] * MIB).answers(size)
    assert held == pytest.approx(expected, rel=0.1 if size > HALF_A_PAGE else 0.0)


def hits(case: dict[str, Any]) -> float:
    ttl = f"{case['ttl_s']}s" if case["ttl_s"] else "none"
    run = simulation_of(case["megabytes"], {"services.app.calls.db.cache.shared.ttl": ttl}).run()
    calls = run.scope("call", "app.main → hot.get (db.main)")
    assert calls.cohort.outcomes["ok"] == case["requests"]
    return float(calls.cached["hits"] / case["requests"])


@pytest.mark.parametrize("case", MEASURED["hits"], ids=lambda case: f"{case['megabytes']}MiB-{case['ttl_s']}s")
def test_hit_ratio(case: dict[str, Any]) -> None:
    """Within half a point, as Redis."""
    assert hits(case) == pytest.approx(case["hits"] / case["requests"], abs=0.005)


def test_unaligned_chunks_are_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """A planted mistake, in the simulation and in its calculation alike."""
    monkeypatch.setattr(memcached, "chunk_sizes", lambda growth: (*(96.0 * growth**n for n in range(38)), HALF_A_PAGE))
    with pytest.raises(AssertionError, match="14160"):
        test_the_number_of_items_that_fit_matches_the_measurement(MEASURED["fitting"][1])
