"""The chunks, the number of items and the hits of real memcached servers; see the README beside this."""

from __future__ import annotations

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
MEASURED = json.loads((FOLDER / "data/memcached.json").read_text())
MIB, HALF_A_PAGE = 1 << 20, 1 << 19


def simulation_of(megabytes: int, overrides: dict[str, str]) -> Simulation:
    memory = {"stores.hot": f"{{memcached: {{nodes: cache, memory: {megabytes}MiB}}}}"}
    return Simulation(load(FOLDER / "memcached.yaml", memory | overrides).resolve("baseline"))


@pytest.mark.parametrize("of", MEASURED["chunks"], ids=lambda of: str(of["growth"]))
def test_chunks_are_those_that_the_server_prints(of: dict[str, Any]) -> None:
    assert list(chunk_sizes(of["growth"])) == of["sizes"]


def test_the_largest_answer() -> None:
    assert Memcached().largest()[0] == MEASURED["largest"]


@pytest.mark.parametrize(
    "of", [of for of in MEASURED["fitting"] if len(of["sizes"]) == 1], ids=lambda of: of["sizes"][0]
)
def test_so_many_answers_fit(of: dict[str, Any]) -> None:
    """In a run, and for `explain`. Exactly, but for chains of chunks, whose small ends take pages of other classes."""
    (size,), expected = of["sizes"], of["items"]
    traffic = {"traffic.shoppers.arrivals": f"constant({expected / 50}/s)", "traffic.shoppers.key": "null"}
    simulation = simulation_of(of["megabytes"], traffic | {"services.db.response": f"{size}B"})
    simulation.run()
    held = simulation.tables.state["cache"]["held"][0] / size
    assert held == Memcached(memory_bytes=of["megabytes"] * MIB).answers(size)
    assert held == pytest.approx(expected, rel=0.1 if size > HALF_A_PAGE else 0.0)


def hits(of: dict[str, Any]) -> float:
    ttl = f"{of['ttl_s']}s" if of["ttl_s"] else "none"
    run = simulation_of(of["megabytes"], {"services.app.calls.db.cache.shared.ttl": ttl}).run()
    calls = run.scope("call", "app.main → hot.get (db.main)")
    assert calls.cohort.outcomes["ok"] == of["requests"]
    return float(calls.cached["hits"] / of["requests"])


@pytest.mark.parametrize("of", MEASURED["hits"], ids=lambda of: f"{of['megabytes']}MiB-{of['ttl_s']}s")
def test_hit_ratio(of: dict[str, Any]) -> None:
    """Within half a point, as Redis."""
    assert hits(of) == pytest.approx(of["hits"] / of["requests"], abs=0.005)


def test_chunks_that_are_not_aligned_are_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """A planted mistake, in the simulation and in its calculation alike."""
    monkeypatch.setattr(memcached, "chunk_sizes", lambda growth: (*(96.0 * growth**n for n in range(38)), HALF_A_PAGE))
    with pytest.raises(AssertionError, match="14160"):
        test_so_many_answers_fit(MEASURED["fitting"][1])
