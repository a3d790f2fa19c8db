"""The measures that have a number in their name: any percentile, and the share that succeeds within any time."""

import math
import re

from sim.core.errors import DsimError
from sim.core.numbers import format_quantity
from sim.core.statistics import Shares
from sim.core.statistics.quantiles import count_below
from sim.core.units import parse_duration
from sim.engine.measures.done import CompletionTimeQuantile
from sim.engine.measures.latency import LatencyQuantile, SuccessLatencyQuantile
from sim.engine.measures.measure import FAMILIES, Measure, MeasureInput
from sim.engine.observed.run import Run

LEVEL = r"p\d\d?(?:\.\d+)?"
_IN_CLAIMS = re.compile(rf"(?P<done>done_)?(?P<level>{LEVEL})(?P<ok>_ok)?")
_IN_TABLES = re.compile(rf"(?:latency_|(?P<done>done_))(?P<level>{LEVEL})(?P<ok>_ok)?_s")
_WITHIN = re.compile(r"within_(?P<limit>.+)")


class SuccessCompletionQuantile(CompletionTimeQuantile):
    counts_failures = False

    def __init__(self, p: str) -> None:
        super().__init__(p)
        self.name, self.claim, self.label = f"done_{p}_ok_s", f"done_{p}_ok", f"done_{p}_ok"


class ShareWithin(Measure):
    """The share of the items that succeed within some time."""

    unit, better, table = "share", "more", "selections"

    def __init__(self, name: str, limit_s: float) -> None:
        self.name, self.label, self.limit_s = name, f"success within {format_quantity(limit_s, 'time')}", limit_s
        self.claim = name

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        scope = seen.scope(run)
        return count_below(scope.latency.histogram, self.limit_s) / (scope.intended_request_count or math.nan)

    def samples(self, seen: MeasureInput) -> Shares:
        in_time = [round(count_below(histogram, self.limit_s)) for histogram in seen.histograms]
        return Shares(in_time, [scope.intended_request_count for scope in seen.scopes], weight=seen.highest_weight)


def _percentile(name: str) -> Measure | None:
    found = _IN_CLAIMS.fullmatch(name) or _IN_TABLES.fullmatch(name)
    if not found or not float(found["level"][1:]):
        return None
    if found["done"]:
        return (SuccessCompletionQuantile if found["ok"] else CompletionTimeQuantile)(found["level"])
    return (SuccessLatencyQuantile if found["ok"] else LatencyQuantile)(found["level"])


def _share_within(name: str) -> Measure | None:
    if not (found := _WITHIN.fullmatch(name)):
        return None
    try:
        return ShareWithin(name, parse_duration(found["limit"]))
    except DsimError:
        return None


FAMILIES.extend([_percentile, _share_within])
