"""Availability reports for each traffic class end to end, and for each service as its callers see it.

docs/guide/downtime.md defines each number and names its source.
"""

import math
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.errors import DsimError
from sim.core.statistics import Estimate, availability, burn_rate, exact_rate, mean_estimate, nines, ratio_estimate
from sim.core.statistics.availability import FEW
from sim.core.statistics.estimate import withheld_estimate
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.engine.observed.windows import OutcomeWindows, ScopeId, windows_by_scope
from sim.experiment.metrics.downtime import DOWN_BELOW, NO_FAULT, UptimeHistory, uptime_history
from sim.experiment.metrics.estimates import stop_caveat, with_caveats
from sim.experiment.metrics.replications import Replications
from sim.experiment.storage.tables import make_data_frame, record_to_row

if TYPE_CHECKING:
    import pandas as pd


BURN_WINDOW_S = 300.0
"""Window for burn rates, in seconds: the shortest alerting window of the Site Reliability Workbook (2018), chapter
5."""
BURN_PARTS = 12
"""In a short run, the burn-rate window is the run's length divided by this number. The Site Reliability Workbook's
short windows are a twelfth of its long ones."""
NO_OBJECTIVE = "no availability objective is declared: slo: {availability: 99.9%}"
NO_DOWNTIME = "no downtime was seen"
SCHEDULED = "the faults that cause the downtime are scheduled, so the scenario itself sets their frequency"


@dataclass(frozen=True, slots=True)
class AvailabilityReport:
    """Availability, error budget and downtime of one traffic class (`kind` is "source") or service (`kind` is
    "service")."""

    variant: str
    kind: str
    name: str
    objective: float | None
    availability: Estimate
    """Share of good requests among those that arrived while measuring. For a service: of its calls, excluding cancelled
    ones."""
    budget_used: Estimate
    """Fraction of the error budget for the measured time that was consumed; 1 means all of it."""
    worst_burn_rate: Estimate
    """Mean over replications of the largest burn rate over any `burn_window_s`."""
    burn_window_s: float
    up_share: Estimate
    """Share of the time windows with requests in which the traffic class or service was up."""
    mttr_s: Estimate
    """Mean time to recovery: the mean length of a downtime, in seconds."""
    mtbf_s: Estimate
    """Mean uptime between downtimes, in seconds; inf with a lower bound if there was no downtime."""
    downtimes: int
    """Number of downtimes in all replications."""
    replications: int
    causes: Mapping[str, int]
    """Number of downtimes by causing fault; a downtime with several causes counts for each."""
    notes: tuple[str, ...]

    @property
    def nines(self) -> Estimate:
        return nines(self.availability)


def availability_reports(results: Replications, down_below: float = DOWN_BELOW) -> list[AvailabilityReport]:
    """Return each variant's reports, traffic classes first. Raises: DsimError if `down_below` is not a valid share."""
    validate_share_option("down_below", down_below)
    return [account for variant in results.variants for account in _variant_reports(results, variant, down_below)]


def availability_table(found: Sequence[AvailabilityReport]) -> pd.DataFrame:
    """Return one row per report. Each estimate has a column for its value, and `_low` and `_high` columns."""
    return make_data_frame(map(_table_row, found)).set_index(["variant", "kind", "name"])


def downtime_table(results: Replications, down_below: float = DOWN_BELOW) -> pd.DataFrame:
    """Return one row per downtime episode."""
    validate_share_option("down_below", down_below)
    columns = ("variant", "replication", "kind", "name", "start_s", "end_s", "down_s", "failed", "causes", "lasts")
    rows = [
        (variant, run.replication, *subject, e.start_s, e.end_s, e.down_s, e.failed, ", ".join(e.causes), e.lasts)
        for variant in results.variants
        for run, histories in _uptime_by_run(results, variant, down_below)
        for subject, history in histories.items()
        for e in history.episodes
    ]
    return make_data_frame(rows, columns)


def burn_table(results: Replications, over_s: float | None = None) -> pd.DataFrame:
    """Return the trailing burn rate over `over_s` at each window's end, for classes with an availability objective."""
    if over_s is not None and not over_s > 0.0:
        raise DsimError(f"over_s: got {over_s!r}; must be a time in seconds above 0; give e.g. 300")
    rows = []
    for variant, model in results.models.items():
        for source in model.sources:
            if source.slo_availability is not None:
                for run in results.of(variant):
                    windows = windows_by_scope(run).get(("source", source.name))
                    if windows is not None:
                        length_s = over_s or burn_window_s(run.measured_s)
                        ends_s, rates = burn_rates(windows, source.slo_availability, length_s)
                        rows += [
                            (variant, run.replication, source.name, *point) for point in zip(ends_s, rates, strict=True)
                        ]
    return make_data_frame(rows, ["variant", "replication", "source", "end_s", "burn_rate"])


def burn_window_s(measured: float) -> float:
    """Return the burn-rate window: five minutes, or a twelfth of the measured time if that is under ten minutes."""
    return BURN_WINDOW_S if measured >= 2.0 * BURN_WINDOW_S else measured / BURN_PARTS


def burn_rates(windows: OutcomeWindows, objective: float, over_s: float) -> tuple[np.ndarray, np.ndarray]:
    """Return each window's end time and the burn rate over the preceding `over_s`; nan where no request finished.

    `over_s` is rounded to whole windows, and the warm-up is excluded.
    """
    chosen = windows.measured
    if not chosen.any():
        return np.empty(0), np.empty(0)
    bad, ended = windows.unsuccessful_requests[chosen], windows.ended[chosen]
    many = min(max(1, round(over_s / float(windows.length_s[chosen].max()))), len(bad))
    sums = [np.cumsum(np.concatenate([[0.0], counts])) for counts in (bad, ended)]
    bad_in, ended_in = (cumulative[many:] - cumulative[:-many] for cumulative in sums)
    share = np.divide(bad_in, ended_in, out=np.full(len(bad_in), np.nan), where=ended_in > 0.0)
    return windows.end_s[chosen][many - 1 :], share / (1.0 - objective)


def validate_share_option(name: str, given: float) -> None:
    if not isinstance(given, int | float) or not 0.0 < given <= 1.0:
        raise DsimError(f"{name}: got {given!r}; must be a share above 0 and at most 1; give e.g. 0.9 for 90 %")


def _variant_reports(results: Replications, variant: str, down_below: float) -> Iterator[AvailabilityReport]:
    model = results.models[variant]
    histories = [by_subject for _, by_subject in _uptime_by_run(results, variant, down_below)]
    subjects = [("source", source.name) for source in model.sources] + [("service", s.name) for s in model.services]
    objectives = _availability_objectives(model)
    for subject in subjects:
        if all(subject in by_subject for by_subject in histories):
            yield _build_report(
                results, variant, subject, objectives.get(subject), [by_subject[subject] for by_subject in histories]
            )


def _uptime_by_run(
    results: Replications, variant: str, down_below: float
) -> Iterator[tuple[Run, dict[ScopeId, UptimeHistory]]]:
    """Yield each run with the up and down periods of each traffic class and service. An availability objective below
    `down_below` replaces that threshold."""
    model = results.models[variant]
    objectives = _availability_objectives(model)
    lag_s = failure_lag_s(model)
    for run in results.of(variant):
        found = {}
        for subject, windows in windows_by_scope(run).items():
            if subject[0] != "request":
                below = min(down_below, objectives.get(subject) or 1.0)
                found[subject] = uptime_history(run, windows, model.faults, lag_s, below)
        yield run, found


def _availability_objectives(model: Outline) -> dict[ScopeId, float | None]:
    return {("source", source.name): source.slo_availability for source in model.sources}


def failure_lag_s(model: Outline) -> float:
    """Return how long after a fault its failures may still be recorded: the callers' timeouts plus one window."""
    return model.patience_s + model.run.window_s


def _build_report(
    results: Replications,
    variant: str,
    subject: ScopeId,
    objective: float | None,
    histories: Sequence[UptimeHistory],
) -> AvailabilityReport:
    runs = results.of(variant)
    caveat, stopped = results.caveat, stop_caveat(runs)
    good = _good_share(results, variant, subject)
    over_s = burn_window_s(runs[0].measured_s)
    worst = withheld_estimate(NO_OBJECTIVE)
    if objective is not None:
        worst = mean_estimate(
            [_max_rate(burn_rates(history.windows, objective, over_s)[1]) for history in histories]
        ).clipped()
    episodes = [episode for history in histories for episode in history.episodes]
    up, all_ = [history.up for history in histories], [history.up + history.down for history in histories]
    causes = Counter(cause for episode in episodes for cause in episode.causes)
    scheduled = bool(episodes) and _is_downtime_scheduled(results.models[variant], runs, causes)
    downtimes = [len(history.episodes) for history in histories]
    estimates = [
        good,
        withheld_estimate(NO_OBJECTIVE) if objective is None else burn_rate(good, objective),
        worst,
        availability(up, all_, what="windows"),
        ratio_estimate([history.down_s for history in histories], downtimes, NO_DOWNTIME),
        withheld_estimate(SCHEDULED) if scheduled else mtbf([history.up_s for history in histories], downtimes),
    ]
    good, used, worst, up_share, mttr_s, mtbf_s = (with_caveats(estimate, caveat, stopped) for estimate in estimates)
    notes = tuple(_report_notes(runs, subject, histories))
    return AvailabilityReport(
        variant, *subject, objective, good, used, worst, over_s, up_share, mttr_s, mtbf_s, len(episodes), len(runs),
        dict(causes), notes,
    )  # fmt: skip


def mtbf(up_s: Sequence[float], downtimes: Sequence[int]) -> Estimate:
    """Estimate the mean time between failures from each replication's uptime and number of downtimes.

    The interval is the inverse of the interval for the failure rate, which is more symmetric than the times. With fewer
    than 10 downtimes it is at least as wide as Garwood's, which assumes independence. Without any, it is one-sided.
    """
    total_s, count = sum(up_s), sum(downtimes)
    if total_s <= 0.0:
        return withheld_estimate("it was never up")
    few, many = exact_rate(count, total_s)
    if count == 0:
        return Estimate(math.inf, 1.0 / many, math.inf, f"{NO_DOWNTIME} in {total_s:.6g} s: a one-sided bound")
    rate = ratio_estimate(downtimes, up_s, NO_DOWNTIME)
    if not rate.has_interval:
        return Estimate(total_s / count, reason=rate.reason)
    low, high = (min(rate.low, few), max(rate.high, many)) if count < FEW else (rate.low, rate.high)
    return Estimate(total_s / count, 1.0 / high, 1.0 / low if low > 0.0 else math.inf)


def _good_share(results: Replications, variant: str, subject: ScopeId) -> Estimate:
    """Return the availability of a traffic class, or that of the calls to a service which were not cancelled."""
    kind, name = subject
    if kind == "source":
        return results._measured(variant, name).without_caveats("availability")
    runs = results.of(variant)
    by_run = [run._calls_to.get(name, []) for run in runs]
    good = [sum(scope.cohort.good for scope in calls) for calls in by_run]
    wanted = [
        sum(one.intended_request_count - one.cohort.outcomes.get("cancelled", 0) for one in calls) for calls in by_run
    ]
    return availability(good, wanted, weight=max(run.highest_weight for run in runs))


def _max_rate(rates: np.ndarray) -> float:
    return float(np.nanmax(rates)) if np.isfinite(rates).any() else math.nan


def _is_downtime_scheduled(model: Outline, runs: Sequence[Run], causes: Mapping[str, int]) -> bool:
    """Return whether all downtime comes from faults that occur at the same times in every replication."""
    random = {fault.cause for fault in model.faults if fault.at_random}
    same = all(run.faults == runs[0].faults for run in runs)
    return same and NO_FAULT not in causes and not random & set(causes)


SMALL_WINDOW = 20
"""With fewer requests per window than this, one or two failures already count as downtime."""


def _report_notes(runs: Sequence[Run], subject: ScopeId, histories: Sequence[UptimeHistory]) -> Iterator[str]:
    lasting = sum(episode.lasts for history in histories for episode in history.episodes)
    if lasting:
        many = "one downtime was" if lasting == 1 else f"{lasting} downtimes were"
        yield f"{many} not over at the end of the run: MTTR counts only their observed duration"
    busy = [history.windows.ended[history.windows.measured & history.windows.had_requests] for history in histories]
    mean = float(np.mean(np.concatenate(busy))) if any(len(history) for history in busy) else 0.0
    if any(history.episodes for history in histories) and mean < SMALL_WINDOW:
        yield (
            f"a window holds {mean:.3g} requests on average, so one or two failures count as downtime; "
            "make run.window longer"
        )
    if subject[0] == "source":
        hanging = sum(run.scope("source", subject[1]).cohort.unfinished for run in runs)
        if hanging:
            yield f"{hanging:,} requests never finished: they count as failed at the time they were sent"


def _table_row(account: AvailabilityReport) -> dict[str, Any]:
    names = ("availability", "nines", "budget_used", "worst_burn_rate", "up_share", "mttr_s", "mtbf_s")
    row = record_to_row(account, "variant", "kind", "name", "objective", *names, "burn_window_s", "downtimes")
    row["objective"] = math.nan if account.objective is None else account.objective
    row["causes"] = ", ".join(f"{cause} ×{count}" for cause, count in account.causes.items())
    reasons = [
        f"{name}: {getattr(account, name).reason}" for name in ("availability", "budget_used", "mttr_s", "mtbf_s")
    ]
    row["notes"] = "; ".join([*(text for text in reasons if not text.endswith(": ")), *account.notes])
    return row
