"""The table of endpoints and jobs, for whole runs or for a period. It is a view of `Results.select`."""

import math
from collections import Counter
from collections.abc import Mapping

from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_quantity
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment import Results
from sim.experiment.selection.periods import Span

TITLE = "Requests and jobs"
HEADERS = ("requests\nper run", "errors", "late_share", "mean", "p50", "p99")
MEASURES = ("requests", "unsent", "errors", "availability", "mean", "p50", "p99")
CAPTION = "A job's time counts from its request. A percentile is “no reply” if it falls among the failures."
MOST_FLOWS = 40


def short_flow_names(run: Run) -> dict[str, str]:
    """Return the traffic class of each flow that is the only one of its class. Tables call the flow by that name."""
    requests = [name for name, scope in flows_of_run(run).items() if scope.kind != "flow"]
    endpoints = Counter(name.origin for name in requests)
    return {str(name): name.origin for name in requests if endpoints[name.origin] == 1}


def listed_flows(results: Results) -> list[TrafficClass | Flow]:
    """Return the traffic classes of a single variant, their endpoints if they have several, and the jobs. Of many
    flows, those with the most harm stay, and then the largest."""
    scopes = flows_of_run(results.runs[0])
    flows = {Flow(name, is_job=scope.kind == "flow"): scope.cohort for name, scope in scopes.items()}
    whole_classes = short_flow_names(results.runs[0])
    own = [flow for flow in flows if str(flow) not in whole_classes]
    ranked = sorted(own, key=lambda flow: (flows[flow].good / (flows[flow].offered or 1), -flows[flow].offered))
    ranked.sort(key=lambda flow: not flows[flow].offered)
    kept = set(ranked[:MOST_FLOWS])
    return [*map(TrafficClass, results.sources), *(flow for flow in own if flow in kept)]


def flows_grid(variants: Mapping[str, Results], period: Span | None = None) -> TextTable:
    """Return a row for each flow in each variant. The results of each have that variant alone.

    Raises: DsimError if nothing was measured in the period.
    """
    by_flow: dict[str, dict[str, list[str]]] = {}
    for variant, results in variants.items():
        for flow, values in _flow_values(results, period).items():
            by_flow.setdefault(flow, {})[variant] = _cells(values)
    has_variants = len(variants) > 1
    rows = [
        ["" if position else flow, *([variant] if has_variants else []), *cells]
        for flow, own in by_flow.items()
        for position, (variant, cells) in enumerate(own.items())
    ]
    names = ["flow", "variant"] if has_variants else ["flow"]
    is_cut = any(len(listed_flows(one)) - len(one.sources) == MOST_FLOWS for one in variants.values())
    caption = f"{CAPTION} At most {MOST_FLOWS} endpoints and jobs are listed." if is_cut else CAPTION
    return TextTable(TITLE, [*names, *HEADERS], rows, len(names), caption)


def _flow_values(results: Results, period: Span | None) -> dict[str, dict[str, float]]:
    values: dict[str, dict[str, float]] = {}
    if names := list(map(str, listed_flows(results))):
        selection = results.select(flow=names, time=period) if period else results.select(flow=names)
        for row in selection._rows(MEASURES, None):
            values.setdefault(str(row.reader.subject), {})[row.name] = row.estimate.value
    return {name: own for name, own in values.items() if own["requests"] > 0.0}


def _cells(values: Mapping[str, float]) -> list[str]:
    count, late_share = (
        values["requests"] + values["unsent"],
        round(1.0 - values["errors"] - values["availability"], 12),
    )
    shares = (format_quantity(share, "share", 2) for share in (values["errors"], late_share))
    times = (_time_text(values[name]) for name in ("mean", "p50", "p99"))
    return [f"{count:,.0f}" if count >= 10.0 else f"{count:.2g}", *shares, *times]


def _time_text(time_s: float) -> str:
    return MISSING if math.isnan(time_s) else "no reply" if math.isinf(time_s) else format_quantity(time_s, "time", 3)
