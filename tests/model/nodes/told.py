"""Collect the outcome of each request of a model from the engine's trace."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pandas as pd

from sim.engine import Run, Simulation
from sim.model import Model


def run_of(model: Model, replication: int = 0) -> tuple[Run, pd.DataFrame]:
    """A run and its recorded requests, in order of source and index."""
    with TemporaryDirectory() as folder:
        path = Path(folder) / "requests.parquet"
        run = Simulation(model, replication, requests_path=path).run()
        rows = pd.read_parquet(path).astype({"source": str, "outcome": str})
    rows["end_s"] = (rows["intended_s"] + rows["latency_s"]).round(9)
    return run, rows.sort_values(["source", "index"], ignore_index=True)


def ends(model: Model) -> list[tuple[str, float]]:
    """Outcome and end of each request that ended."""
    _, rows = run_of(model)
    return list(zip(rows["outcome"], rows["end_s"], strict=True))


def with_acts(model: Model, *acts: tuple[Any, ...]) -> Run:
    """Acts as (time in s, name, arguments), and perhaps the time at which one is undone."""
    simulation = Simulation(replace(model, run=replace(model.run, record="none")))

    def process() -> Iterator[Any]:
        for at_s, name, given, *until_s in acts:
            yield simulation.env.at(at_s)
            undo = getattr(simulation.cluster, name)(*given)
            for end_s in until_s:
                simulation.env.call_later(end_s - at_s, undo)

    simulation.env.process(process())  # type: ignore[arg-type]
    return simulation.run()
