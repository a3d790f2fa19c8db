"""Locks and stale reads in PostgreSQL 15.18, and a stampede behind nginx 1.31.1; see the README beside this."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.validation.real import measure_nginx_cache, measure_postgres_locks, measure_postgres_stale_reads

TOLERANCE = 0.15


def measured(file: Path) -> dict[str, Any]:
    return json.loads(file.read_text("utf-8"))["measured"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "script",
    [measure_nginx_cache, measure_postgres_locks],
    ids=["nginx", "locks"],
)
def test_the_simulation_agrees_with_the_measurement(script: Any) -> None:
    simulated, real = script.forecast(), measured(script.DATA)
    assert simulated.keys() == real.keys()
    for variant, figures in real.items():
        assert simulated[variant] == pytest.approx(figures, rel=TOLERANCE), variant


def test_the_share_of_stale_reads_agrees_with_the_measurement() -> None:
    real = {name: found["stale_share"] for name, found in measured(measure_postgres_stale_reads.DATA).items()}
    assert measure_postgres_stale_reads.forecast() == pytest.approx(real, rel=TOLERANCE)
