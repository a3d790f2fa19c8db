"""`select` itself, against pandas on fully recorded requests."""

import math
from collections.abc import Iterator

import numpy as np
import pandas as pd

from sim.engine.observed.flow_periods import RESOLUTION
from tests.validation.views.cells import Case, Check

WITHIN_S = 0.05


def _periods(case: Case, variant: str, requests: pd.DataFrame) -> Iterator[tuple[dict[str, object], pd.Series]]:
    """Yield the arguments of some selections, each with the requests that it means."""
    yield {}, requests.intended_s >= 0.0
    yield {"time": (3, 7)}, requests.intended_s.between(3, 7, "left")
    during, before = pd.Series(False, requests.index), pd.Series(True, requests.index)
    for run in case.results.of(variant):
        for _, start_s, end_s in (episode for episode in run.faults if episode[0].startswith("trouble")):
            during |= (requests.replication == run.replication) & requests.intended_s.between(start_s, end_s, "left")
            before &= (requests.replication != run.replication) | (requests.intended_s < start_s)
    if during.any():
        yield {"fault": "trouble"}, during
        yield {"before": "trouble"}, before


def _figures(case: Case, variant: str, chosen: pd.DataFrame, period: dict[str, object]) -> Iterator[Check]:
    def cell(measure: str) -> float:
        return case.cell(variant, measure, source="users", **period).value

    name, latencies_s = f"{variant} {period}", chosen.latency_s[chosen.outcome == "ok"].to_numpy()
    counts = case.results.select(variant=variant, source="users", **period).table(["ok", "unfinished"], each=True)
    totals = counts.groupby("measure").value.sum()
    yield Check(f"{name} ok", totals["ok"], len(latencies_s))
    if not len(latencies_s):
        return
    yield Check(f"{name} mean", cell("mean"), latencies_s.mean())
    yield Check(
        f"{name} p90_ok", cell("p90_ok"), np.quantile(latencies_s, 0.9 - 1e-12, method="inverted_cdf"), RESOLUTION
    )
    success_share = 1.0 - cell("errors")
    if not any(run.scope("source", "users").unasked for run in case.results.of(variant)):
        requests = (chosen.outcome != "unfinished").sum() + totals["unfinished"]
        yield Check(f"{name} errors", success_share, len(latencies_s) / requests)
    # Every share has the same base, which includes the requests that were never sent.
    fewest, most = ((latencies_s <= WITHIN_S * factor).mean() for factor in (1 - 2 * RESOLUTION, 1 + 2 * RESOLUTION))
    slack = (most - fewest) / 2 + 2 / len(latencies_s)
    yield Check(f"{name} within", cell("within_50ms"), success_share * (fewest + most) / 2, absolute=slack)


def pandas(case: Case) -> Iterator[Check]:
    if not (case.is_generated and case.results.runs[0].requests):
        return
    recorded = case.results.requests().query("source == 'users' and not warmup")
    for variant, requests in recorded[recorded.intended_s <= case.results.runs[0].end_s].groupby("variant"):
        for period, is_chosen in _periods(case, variant, requests):
            if is_chosen.any():
                yield from _figures(case, variant, requests[is_chosen], period)


def parts(case: Case) -> Iterator[Check]:
    """Check that a traffic class with one endpoint has the shares of that endpoint, also if its users hang."""
    flows = case.results.flows().query("kind == 'request'").index if case.is_generated else ()
    for variant, flow in (entry for entry in flows if entry[1].startswith("users ")):
        for measure in ("errors", "availability", "within_1s"):
            own, whole = (case.cell(variant, measure, flow=name).value for name in (flow, "users"))
            requests = case.cell(variant, "requests", flow=flow).value
            yield Check(f"{variant} {flow} {measure}", own, whole, absolute=1.0 / requests if requests else math.inf)
