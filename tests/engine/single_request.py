"""Simulate a scenario that has one request."""

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pandas as pd

from sim.engine import Run, simulate
from sim.scenario import load_text


class SingleRequest(NamedTuple):
    run: Run
    outcome: str
    latency_s: float
    attempts: int


def simulate_request(text: str, changes: dict[str, str]) -> SingleRequest:
    model = load_text(text, "s.yaml", {"run.record": "all", **changes}).resolve("baseline")
    with TemporaryDirectory() as folder:
        run = simulate(model, requests_path=Path(folder, "requests.parquet"))
        (request,) = pd.read_parquet(Path(folder, "requests.parquet")).to_dict("records")
    return SingleRequest(run, request["outcome"], request["latency_s"], request["attempts"])
