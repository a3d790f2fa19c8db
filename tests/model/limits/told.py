"""Helpers for worked examples with a few requests at one server."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

import numpy as np

from sim.core.traffic import Trace
from sim.scenario import load_text
from tests.model.nodes.told import run_of

SCENARIO = """
scenario: story
run: {duration: 20s, warmup: 0s, drain: 20s, replications: 1, record: all}
services:
  api: {concurrency: {threads: {workers: WORKERS}}, WORK, limit: LIMIT}
traffic:
"""


def told(
    limit: str, times_s: Mapping[str, Sequence[float]], work: str = "cpu: 1s", workers: int = 1, **keys: str
) -> dict[str, list[tuple[str, float]]]:
    """Of each class of traffic, the outcome and the end of its requests, which arrive at these times. Each takes a
    second of one worker's time. `keys`: what else a class has in its mapping."""
    lines = [f"  {name}: {{to: api, arrivals: constant(1/s), {keys.get(name, '')}}}\n" for name in times_s]
    model = load_text(
        SCENARIO.replace("LIMIT", limit).replace("WORKERS", str(workers)).replace("WORK", work) + "".join(lines),
        "s.yaml",
    ).resolve("baseline")
    sources = [replace(s, arrivals=Trace(np.array(times_s[s.name], float))) for s in model.sources]
    _, rows = run_of(replace(model, sources=tuple(sources)))
    ended = rows.groupby("source", sort=False)
    return {name: list(zip(requests["outcome"], requests["end_s"].round(6), strict=True)) for name, requests in ended}
