"""PostgreSQL 17.10 with a standby: throughput against the number of clients; see the README beside this."""

import json
from pathlib import Path
from typing import Any

import pytest

from sim.engine import simulate
from sim.scenario import load

FOLDER = Path(__file__).parent
MEASURED: dict[str, Any] = json.loads((FOLDER / "data" / "postgres.json").read_text("utf-8"))
ROWS = [(mode, row) for mode in ("off", "remote_write", "on") for row in MEASURED[mode]]


def simulated_per_s(mode: str, clients: int) -> float:
    flush_ms = MEASURED["off"][0]["latency_ms"]
    changes = {
        "nodes.db.disk.fsync": f"{flush_ms}ms",
        "stores.orders.postgres@17.synchronous": mode,
        "traffic.clients.arrivals.closed.users": str(clients),
    }
    return (
        simulate(load(FOLDER / "postgres.yaml", changes).resolve("baseline"))
        .scope("source", "clients")
        .throughput_per_s
    )


@pytest.mark.parametrize(
    "mode, row", ROWS, ids=lambda part: part if isinstance(part, str) else f"{part['clients']} clients"
)
def test_throughput_follows_the_number_of_clients(mode: str, row: dict[str, float]) -> None:
    """Two groups of clients take turns: one's commits wait while the other's are flushed. Of two clients, the real ones
    now and then share a flush, because the second needs a moment to wake up."""
    tolerance = 0.25 if row["clients"] == 2 else 0.15
    assert simulated_per_s(mode, int(row["clients"])) == pytest.approx(row["throughput_per_s"], rel=tolerance)
