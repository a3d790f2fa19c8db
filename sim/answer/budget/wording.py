"""The figures and phrases of an error budget that tables, plots and the page share."""

import math

from sim.core.numbers import MISSING, DisplayUnit, format_configured_duration, format_number, format_quantity
from sim.core.statistics import Estimate
from sim.experiment.long_run.budget import EpisodeCost, ErrorBudget

HOUR_S, DAY_S = 3600.0, 86400.0
YEAR_S = 365.25 * DAY_S
LEAST_DOWNTIME = 0.01
"""The smallest downtime that is written as a figure, in its display unit."""
WIDE_MISSED, LEAST_MISSED_WIDTH = 0.5, 0.01
"""The interval of the missed periods is shown if it is wider than this part of their share, and than this share."""
IN_RUNS = "in the simulated runs"


def downtime_unit(period_s: float) -> DisplayUnit:
    """Return minutes for a period of at least a day, and otherwise seconds."""
    return DisplayUnit("min", 60.0) if period_s >= DAY_S else DisplayUnit("s", 1.0)


def downtime_text(downtime_s: float, period_s: float) -> str:
    """Return a downtime in the unit of its period: `43 min`, `0.45 min`."""
    symbol, scale = downtime_unit(period_s)
    if 0.0 < downtime_s / scale < LEAST_DOWNTIME:
        return f"< {LEAST_DOWNTIME:g} {symbol}"
    return f"{format_number(downtime_s / scale, 2)} {symbol}"


def total_downtime_text(budget: ErrorBudget) -> str:
    """Return the downtime of a budget, or its upper bound if none was observed."""
    downtime = budget.downtime_s
    if downtime.value or not downtime.high > 0.0:
        return downtime_text(downtime.value, budget.downtime_period_s)
    return f"< {downtime_text(downtime.high, budget.downtime_period_s).removeprefix('< ')}"


def missed_text(missed: Estimate) -> str:
    """Return the share of missed periods, with its interval if that is wide: `25 %`, `9.2 % (4.0 to 15 %)`."""
    if math.isnan(missed.value):
        return MISSING
    value, low, high = (format_quantity(share, "share", 2) for share in (missed.value, missed.low, missed.high))
    is_wide = missed.high - missed.low > max(WIDE_MISSED * min(missed.value, 1.0 - missed.value), LEAST_MISSED_WIDTH)
    return f"{value} ({low.removesuffix(' %')} to {high})" if is_wide else value


def episodes_text(cost: EpisodeCost) -> str:
    """Return how often a cause begins, and the downtime of one episode: `4.3 × 45 s`."""
    return f"{format_number(cost.episodes, 2)} × {_rounded_time(cost.downtime_per_episode_s)}"


def bad_items_text(cost: EpisodeCost) -> str:
    """Return the requests or jobs that one episode makes fail or late, or "" if that is unknown."""
    return f"{format_number(cost.bad_per_episode, 2)} bad each" if cost.bad_per_episode else ""


def _rounded_time(time_s: float) -> str:
    unit, scale = next(one for one in (("h", HOUR_S), ("min", 60.0), ("s", 0.0)) if time_s >= 2.0 * one[1])
    return f"{format_number(time_s / (scale or 1.0), 2)} {unit}"


def period_text(period_s: float) -> str:
    """Return the length of a period or a timeline: `59 min`, `30 d`, `425 years`."""
    if period_s >= 2.0 * YEAR_S:
        return f"{float(f'{period_s / YEAR_S:.3g}'):,g} years" if period_s < 1e6 * YEAR_S else "millions of years"
    if round(period_s / HOUR_S) >= DAY_S / HOUR_S:
        return f"{format_number(period_s / DAY_S)} d"
    return f"{format_number(period_s / HOUR_S)} h" if period_s >= 2.0 * HOUR_S else format_configured_duration(period_s)


def objective_text(objective: float) -> str:
    return f"{100.0 * objective:.10g} %"
