"""Availability measures: the share of successful requests, and of the time windows that met the objective."""

import math
from collections.abc import Sequence

from sim.core.statistics import Averages, Shares
from sim.engine.measures.estimator import value_of
from sim.engine.measures.measure import MARGIN, WINDOW_TARGET, Better, Measure, MeasureInput, Table, register
from sim.engine.observed.clients import connected_shares
from sim.engine.observed.run import Run, Scope
from sim.engine.observed.windows import scope_outcome_windows


class SuccessShare(Measure):
    """A measure that is the fraction of successful requests or time windows. The largest difference between variants
    that counts as equal is relative to the baseline's fraction of unsuccessful ones.

    For long-lived clients it is the share of their time in which they are connected. The attempts to connect would
    mislead: a client that has not noticed its dead connection makes none.
    """

    unit = "share"
    better: Better = "more"
    table: Table = "traffic"
    least_bad = 0.002
    """Lower bound on the baseline's failure rate when computing the largest difference that counts as equal. With a
    margin of 5 %, a difference of one request in 10,000 then counts as equal."""

    def successful_count(self, scope: Scope) -> int:
        return scope.intended_request_count - scope.unsuccessful_count

    def looks_at(self, seen: MeasureInput) -> MeasureInput:
        return super().looks_at(seen.without_reconnects)

    def samples(self, seen: MeasureInput) -> Shares | Averages:
        if seen.long_lived:
            times = list(map(seen.client_seconds, seen.runs))
            shares = [1.0 - one.disconnected_share for one in times]
            return Averages(shares, [one.total_s for one in times], unseen=seen.share_unseen)
        return Shares(
            [self.successful_count(scope) for scope in seen.scopes],
            [scope.intended_request_count for scope in seen.scopes],
            weight=seen.highest_weight,
            unseen=seen.share_unseen,
        )

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        """Measure the bad requests against the error budget: `availability >= 99.9%` allows 0.1 % of the requests to be
        bad."""
        scope, budget = seen.scope(run), limit if self.is_rest else 1.0 - limit
        if seen.long_lived:
            disconnected_s, total_s = seen.client_seconds(run)
            return disconnected_s / budget, total_s
        return (scope.intended_request_count - self.successful_count(scope)) / budget, float(
            scope.intended_request_count
        )

    def margin(self, base: float, share: float = MARGIN) -> float:
        return share * max(1.0 - base, self.least_bad)


@register
class Availability(SuccessShare):
    """The share of requests that succeeded within their class's latency objective."""

    name = claim = label = "availability"
    place, primary, phrase, limits_load = 30, True, "{} {answered}", True

    def successful_count(self, scope: Scope) -> int:
        return scope.cohort.good


@register
class AnsweredShare(SuccessShare):
    """The share of requests that succeeded, however late. Outputs show its complement, `errors`."""

    name = claim = label = "answered_share"
    place, _yields_claim = 31, True


@register
class Errors(SuccessShare):
    name = claim = label = "errors"
    better, table, place = "less", "claims", 32
    is_rest = limits_load = True


@register
class WindowAvailability(SuccessShare):
    """The share of the time windows that met the objective. Those of several traffic classes are counted together."""

    name = claim = label = "window_availability"
    whole_run_only = _yields_claim = True
    table, place, least_bad = "windows", 33, 0.2
    _flow_kinds = ()

    def samples(self, seen: MeasureInput) -> Shares:
        windows = [self._count_windows(run, seen) for run in seen.runs]
        return Shares([met for met, _ in windows], [total for _, total in windows], "windows")

    def excess(self, run: Run, seen: MeasureInput, limit: float) -> tuple[float, float]:
        met, total = self._count_windows(run, seen)
        return (total - met) / (1.0 - limit), float(total)

    def _count_windows(self, run: Run, seen: MeasureInput) -> tuple[int, int]:
        # A single class has its target in `seen`. Reading all classes for each one would take quadratic time.
        sources = seen.outline.sources if seen.outline and len(seen.names) > 1 else ()
        targets = {source.name: source.slo_availability or WINDOW_TARGET for source in sources}
        counts = [
            count_windows_meeting_slo(run, seen.kind, name, targets.get(name, seen.window_target))
            for name in seen.names
        ]
        return sum(met for met, _ in counts), sum(total for _, total in counts)


def count_windows_meeting_slo(run: Run, kind: str, name: str, target: float = WINDOW_TARGET) -> tuple[int, int]:
    """Return how many windows of the time series met the objective, and how many were judged.

    Only whole windows with requests, between the warm-up and the end, are judged. A window meets the objective if at
    least `target` of the requests that ended in it were good. If requests arrived but none ended, the next window in
    which some ended decides; without such a window it fails. Long-lived clients must be connected for `target` of
    their time instead.
    """
    windows = scope_outcome_windows(run, kind, name)
    whole = windows.length_s >= windows.length_s.max(initial=0.0) - windows.slack_s
    if kind == "source" and (connected := connected_shares(run, name, windows.start_s, windows.end_s)) is not None:
        counted = whole & windows.measured
        return int((connected[counted] >= target).sum()), int(counted.sum())
    counted = whole & windows.measured & windows.had_requests
    return int((windows.good_share[counted] >= target).sum()), int(counted.sum())


def pooled_availability(runs: Sequence[Run], source: str | None = None) -> float:
    """Return the availability of one traffic class, or of all traffic, without a confidence interval."""
    having = [run for run in runs if source is None or ("source", source) in run.scope_of]
    if not having:
        return math.nan
    names = [source] if source else [scope.name for scope in having[0].scopes if scope.kind == "source"]
    return value_of(Availability(), MeasureInput(having, names))
