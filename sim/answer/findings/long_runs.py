"""Sentences about long runs, such as a day of traffic: whether the objective holds, and what was sampled."""

import math
from collections.abc import Callable, Iterable, Sequence

import numpy as np

from sim.answer.budget.wording import objective_text, period_text
from sim.core.numbers import format_configured_duration, format_estimate, format_quantity
from sim.engine.observed.outline import Outline, SourceOutline
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import TrafficClass
from sim.engine.observed.windows import OutcomeWindows, scope_outcome_windows
from sim.experiment.selection.flows import Users
from sim.experiment.selection.objective_periods import judged_period_s, period_availabilities
from sim.experiment.verdicts.judging import ClaimJudgement

WORST_PERIOD, SAMPLED = "Worst period", "Sampled"
LONG_RUN_S = 6 * 3600.0
FAILS, UNDECIDED, HOLDS, NO_OBJECTIVE = range(4)
_RANKS = {"fails": FAILS, "undecided": UNDECIDED, "holds": HOLDS}
_VERDICTS = {"fails": "Does not hold", "undecided": "Cannot tell", "holds": "Holds"}


def worst_period_sentence(
    outline: Outline,
    runs: Sequence[Run],
    *,
    judge: Callable[[SourceOutline], ClaimJudgement | None] = lambda source: None,
) -> str:
    """Return whether a long run meets the objective over its period, and describe its worst time window.

    It is "" for a run that was not sampled, and has no objective or is shorter than both six hours and `slo.per`. Of
    several traffic classes, the one with the worst verdict is described. `judge` gives the verdict on a class, if any.
    """
    plan = outline.run
    periods_s = [one.slo_period_s or math.inf for one in outline.sources if one.slo_availability is not None]
    is_long = any(plan.duration_s >= LONG_RUN_S or plan.duration_s - plan.warmup_s >= one for one in periods_s)
    if not is_long and not any(run.sampled for run in runs):
        return ""
    if stopped := [run for run in runs if run.stopped is not None]:
        first = _clock_time(min(run.end_s for run in stopped))
        return f"Does not hold: {len(stopped)} of {len(runs)} runs stopped at a limit, the first at {first}"
    found = [_describe_source(source, runs, plan.window_s, judge(source)) for source in outline.sources]
    return min(filter(None, found), default=(0, 0.0, ""))[2]


def period_label(sentences: Iterable[str]) -> str:
    """Return the label for sentences of `worst_period_sentence`: `Objective` if one of them has a verdict."""
    return "Objective" if any(text.startswith(tuple(_VERDICTS.values())) for text in sentences) else WORST_PERIOD


def sampling_sentence(runs: Sequence[Run]) -> str:
    """Return how much of the runs was sampled, or "" if they were simulated in full."""
    periods = [period for run in runs for period in run.sampled]
    if not periods:
        return ""
    total_s = sum(run.end_s for run in runs)
    sampled_s = sum(end_s - start_s for start_s, end_s, _ in periods)
    simulated_s = sum((end_s - start_s) / weight for start_s, end_s, weight in periods)
    steady, rest = (format_quantity(share, "share", 2) for share in (sampled_s / total_s, 1.0 - sampled_s / total_s))
    return (
        f"{steady} of the time was steady, and 1 second in {sampled_s / simulated_s:.0f} of it was simulated; {rest} "
        "(start, peak, transitions, faults) was simulated in full. Counts are scaled up, and the intervals include the "
        "sampling error. Rare events can be missed; --set run.sampling=none simulates everything"
    )


def _describe_source(
    source: SourceOutline, runs: Sequence[Run], window_s: float, judged: ClaimJudgement | None
) -> tuple[int, float, str] | None:
    """Return a traffic class's verdict, its share of good requests in its worst window, and the sentence."""
    windows = [scope_outcome_windows(run, "source", source.name) for run in runs]
    is_judged = windows[0].measured & np.any([one.had_requests for one in windows], axis=0)
    if not is_judged.any():
        return None
    good, ended = np.sum([one.good for one in windows], axis=0), np.sum([one.ended for one in windows], axis=0)
    shares = np.where(is_judged, good / np.maximum(ended, 1.0), np.inf)
    worst = int(shares.argmin())
    good_text = f"within {format_configured_duration(source.slo_latency_s)}" if source.slo_latency_s else "successful"
    period = _describe_window(source.name, runs, windows, worst, f"{_percent(shares[worst])} {good_text}")
    length = format_configured_duration(window_s)
    if judged is None:
        return NO_OBJECTIVE, shares[worst], f"The worst {length} for {source.name}: {period}"
    verdict = _verdict_sentence(source, runs, judged, good_text)
    return _RANKS[judged.status], shares[worst], f"{verdict}. Worst {length}: {period}"


def _verdict_sentence(source: SourceOutline, runs: Sequence[Run], judged: ClaimJudgement, good_text: str) -> str:
    """Return whether the measured time meets the objective, and how many of the periods of `slo.per` miss it."""
    objective, period_s = judged.claim.limit, judged_period_s(runs, source.slo_period_s)
    start, periods = _VERDICTS[judged.status], ""
    if period_s == source.slo_period_s:
        shares = period_availabilities(runs, TrafficClass(source.name), Users(), period_s)
        missed = int((shares < objective).sum())
        periods = f"; {missed:,} of {len(shares):,} periods of {period_text(period_s)} miss it" if len(shares) else ""
        start += " on average" if missed and judged.status == "holds" else ""
    measured = f"{format_estimate(judged.value, 'share')} {good_text} over {period_text(runs[0].measured_s)}"
    return f"{start}: {source.name} has {measured}, and its objective is {objective_text(objective)}{periods}"


def _describe_window(source: str, runs: Sequence[Run], windows: Sequence[OutcomeWindows], index: int, good: str) -> str:
    first = windows[0]
    rate_per_s = float(np.mean([one.offered[index] for one in windows]) / first.length_s[index])
    text = f"{_clock_time(first.start_s[index])} to {_clock_time(first.end_s[index])}"
    text += f" at {format_quantity(rate_per_s, 'rate')}, {good}"
    if len(runs) > 1:
        shares = [float(one.good_share[index]) for one in windows]
        text += f" ({_percent(min(shares))} to {_percent(max(shares))} by run)"
    series = (columns for run in runs for _, columns in run.windows.columns_of_scopes("source", [source]))
    p99_s = float(np.median([columns["p99_s"][index] for columns in series]))
    return f"{text}, p99 {format_quantity(p99_s, 'time')}" if np.isfinite(p99_s) else text


def _percent(share: float) -> str:
    """Format a share, rounded down so that a miss never reads as the objective."""
    return f"{np.floor(1e4 * share + 1e-9) / 100:g} %"


def _clock_time(time_s: float) -> str:
    """Format the time since the start of the run as hours and minutes, with seconds if there are any."""
    minutes, seconds = divmod(round(time_s), 60)
    return f"{minutes // 60}:{minutes % 60:02}" + (f":{seconds:02}" if seconds else "")
