"""All that a few requests of a scenario caused, for notebooks."""

from __future__ import annotations

import math
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from sim.engine import simulate
from sim.errors import DsimError
from sim.observed.traces import Traced, Tracing

if TYPE_CHECKING:
    from sim.scenario import Scenario


def trace_requests(
    scenario: Scenario | str | Path,
    variant: str | None = None,
    replication: int = 0,
    *,
    from_s: float = 0.0,
    to_s: float = math.inf,
    one_in: int = 1,
) -> Traced:
    """Run one replication, whose numbers are those of `sim.run`, and keep every attempt of every call that requests
    caused: `.spans` and `.requests` are tables.

    Args:
        variant: by default the baseline.
        from_s, to_s: requests that begin in this time are traced, at most up to the end of the run.
        one_in: 10 for a tenth of them, spread evenly.
    Raises: DsimError for what cannot run, or be traced.
    """
    from sim.scenario import scenario_of

    scenario = scenario_of(scenario)
    model = scenario.resolve(variant or scenario.baseline)
    end_s = model.run.duration_s
    if not 0.0 <= from_s < min(to_s, end_s):
        raise DsimError(f"trace: got from_s={from_s:g}, to_s={to_s:g}; must be a part of the run, 0 to {end_s:g}")
    for name, number, least in (("replication", replication, 0), ("one_in", one_in, 1)):
        if number < least:
            raise DsimError(f"trace: got {name}={number}; must be at least {least}")
    model = replace(model, run=replace(model.run, record="none"))
    traced = simulate(model, replication, tracing=Tracing(from_s, min(to_s, end_s), one_in)).traced
    assert traced is not None
    return traced
