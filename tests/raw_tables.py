"""The raw measurements of all runs as tables, for tests that check the simulation below `Results.select`."""

from dataclasses import replace

import pandas as pd

from sim.engine.measures.latency import QUANTILES
from sim.engine.observed.run import Scope
from sim.experiment import Results
from sim.experiment.storage.tables import concat_runs, mark_warmup, scope_numbers


def scope_table(results: Results) -> pd.DataFrame:
    """Return the counters, rates and latencies of each run and scope, such as a traffic class or a service."""

    def row(scope: Scope) -> dict[str, object]:
        quantiles = {f"latency_{label}_ok_s": scope.latency.quantile_s(q) for label, q in QUANTILES.items()}
        return {"kind": scope.kind, "name": scope.name, **scope_numbers(replace(scope, work={})), **quantiles}

    table = concat_runs(results.runs, lambda run: pd.DataFrame(map(row, run.scopes)))
    counts = table.filter(regex="attempts_|outcome_|cache_").columns
    table[counts] = table[counts].fillna(0).astype("int64")
    return table.rename(columns=lambda name: str(name).replace("outcome_", ""))


def gauge_table(results: Results) -> pd.DataFrame:
    """Return the time averages of each run and instance, node, disk, link, or resource of a process."""
    return concat_runs(results.runs, lambda run: pd.DataFrame(list(run.gauges)))


def window_table(results: Results) -> pd.DataFrame:
    """Return the time series of each run and scope, with the windows of the `warmup` marked."""
    return concat_runs(results.runs, lambda run: mark_warmup(run, run.series, "window_start_s"))
