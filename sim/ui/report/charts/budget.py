"""Plot error budgets: the downtime by cause, and the downtime in each period of the objective."""

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from matplotlib.axes import Axes
from matplotlib.lines import Line2D
from matplotlib.ticker import FuncFormatter, MaxNLocator, NullLocator

from sim.answer.budget.causes import OTHER_CAUSES, downtimes_s, main_causes
from sim.answer.budget.wording import downtime_text, downtime_unit, objective_text, period_text
from sim.core.errors import DsimError
from sim.core.numbers import format_estimate, format_interval_ends, format_number, format_quantity
from sim.core.words import listed, quoted, truncate_names
from sim.engine.measures import CLAIMED
from sim.experiment import Results
from sim.experiment.long_run.budget import SHARES, ErrorBudget
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.selection.budgets import FROM_RUNS, has_long_run, objective_status
from sim.experiment.selection.selection import Selection
from sim.ui.report import style

CAUSE_COLOURS, OTHER_COLOUR = style.COLOURS[:-1], "#B8BCC2"
MOST_BARS, MOST_PANELS, MOST_PERIODS = 40, 12, 120
MOST_NAMED = 3
BAR_HEIGHT, ROW_IN, PERIOD_PANEL_IN = 0.6, 0.55, 1.7
LABEL_ROOM = 1.45
"""The length of the axis relative to the longest bar, which leaves room for its figures."""
LONGEST_INTERVAL = 3.0
"""An interval is cut at this multiple of the longest bar or objective, so that the bars stay visible."""
LOG_RANGE = 1e-4
"""The logarithmic axis of the periods reaches down to this share of their longest downtime, or below the objective."""
OBJECTIVE_LOOK = {"color": style.BLACK, "linestyle": (0, (3, 1.5)), "linewidth": 1.8}


class Entry(NamedTuple):
    """The budget of one subject in one variant, and the name that tells it from the others."""

    label: str
    subject: str
    budget: ErrorBudget


def is_about_error_budget(results: Results) -> bool:
    """Return whether a scenario asks about an availability that only the long run gives. This simulates nothing."""
    if not any(has_long_run(results, variant) for variant in results.variants):
        return False
    if results.judged:
        return results.judged.measure.name in SHARES
    claims = [claim for expectation in results.origin.expectations for claim in expectation.claims]
    sources = (source for model in results.models.values() for source in model.sources)
    shares = (claim for claim in claims if CLAIMED[claim.metric].name in SHARES)
    if any(map(is_about_long_run, shares)) or any(source.slo_availability is not None for source in sources):
        return True
    return not claims and all(fault.at_random for model in results.models.values() for fault in model.faults)


def _entries(selection: Selection, caller: str, most: int, *, splits_causes: bool = False) -> list[Entry]:
    """Return the budgets with the variants of each subject together. Raises: DsimError for more than `most`."""
    found = selection._budgets(caller, splits_causes=splits_causes)
    if len(found) > most:
        raise DsimError(f"{caller}: got {len(found)} subjects and variants; must be at most {most}; select fewer")
    subjects = list(dict.fromkeys(reader.name for reader, _ in found))
    has_variants = len(selection._all_results.variants) > 1
    entries = []
    for reader, budget in sorted(found, key=lambda entry: subjects.index(entry[0].name)):
        names = [reader.name if len(subjects) > 1 or not has_variants else "", reader.variant if has_variants else ""]
        entries.append(Entry(", ".join(filter(None, names)), reader.name, budget))
    return entries


def _notes(entries: Sequence[Entry]) -> Iterator[str]:
    owners: dict[str, list[str]] = {}
    for entry in (entry for entry in entries if entry.budget.availability.reason):
        reason = entry.budget.availability.reason
        owners.setdefault(FROM_RUNS if reason.startswith(FROM_RUNS) else reason, []).append(entry.label)
    for reason, labels in owners.items():
        yield f"{'; '.join(truncate_names(labels, MOST_NAMED))}: {reason}."


# Causes


@style.styled
def plot_downtime(selection: Selection) -> style.Picture:
    """Implement `Selection.plot_downtime`. Raises: DsimError."""
    entries = _entries(selection, "plot_downtime", MOST_BARS, splits_causes=True)
    period_s = max(entry.budget.downtime_period_s for entry in entries)
    symbol, unit_s = downtime_unit(period_s)
    named = main_causes((entry.budget for entry in entries), len(CAUSE_COLOURS) - 1)
    colours = dict(zip(map(str, named), CAUSE_COLOURS, strict=False))
    figure, ((axes,),) = style.make_axes_grid(1, 1, height_in=1.6 + ROW_IN * len(entries))
    ends = []
    shares = (share for one in entries for share in (one.budget.availability.value, one.budget.objective or 1.0))
    most_share = LONGEST_INTERVAL * (1.0 - min(shares)) or 1.0
    for row, (_, _, budget) in enumerate(entries):
        left = 0.0
        for name, downtime_s in downtimes_s(budget, named).items():
            width = downtime_s / budget.downtime_period_s * period_s / unit_s
            colour = colours.setdefault(OTHER_CAUSES, OTHER_COLOUR) if name == OTHER_CAUSES else colours[name]
            axes.barh(row, width, BAR_HEIGHT, left, color=colour, label=name)
            left += width
        ends.append(_draw_total(axes, row, budget, period_s, most_share))
    axes.set_yticks(range(len(entries)), [style.wrap_name(entry.label, 24) for entry in entries])
    axes.set_ylim(len(entries) - 0.5, -0.5)
    axes.set_xlim(0.0, LABEL_ROOM * max(ends) or 1.0)
    axes.grid(axis="y", visible=False)
    axes.set_xlabel(f"downtime in {symbol} per {period_text(period_s)}")
    handles = style.legend_patches(colours) + _objective_handles(entries)
    style.draw_legend(figure, _downtime_title(entries), handles)
    style.footnote(figure, *_notes(entries), "Long-run means with 95 % intervals, and the availability.")
    return figure


def _draw_total(axes: Axes, row: int, budget: ErrorBudget, period_s: float, most_share: float) -> float:
    """Draw the interval, the objective and the figures of one bar, and return how far the first two reach."""
    availability, full = budget.availability, period_s / downtime_unit(period_s).scale
    value, low, high = (full * (1.0 - end) for end in (availability.value, availability.high, availability.low))
    end, is_cut = value, high > full * most_share
    if availability.has_interval:
        end = min(high, full * most_share)
        reach = [[max(value - low, 0.0)], [max(end - value, 0.0)]]
        axes.errorbar(value, row, xerr=reach, color=style.BLACK, capsize=0 if is_cut else 4)
    if budget.objective is not None:
        allowed = full * (1.0 - budget.objective)
        axes.plot([allowed, allowed], [row - 0.45, row + 0.45], **OBJECTIVE_LOOK)  # type: ignore[arg-type]
        end = max(end, allowed)
    downtime = downtime_text((1.0 - availability.value) * period_s, period_s)
    figures = f"{downtime}, {format_estimate(availability, 'share', spread=False)}"
    if is_cut:
        axes.plot(end, row, marker=">", color=style.BLACK)
        figures += f"\nup to {downtime_text((1.0 - availability.low) * period_s, period_s)}"
    style.annotate_point(axes, figures, (end, row), (8.0, 0.0), va="center")
    return end


def _objective_handles(entries: Sequence[Entry]) -> list[Line2D]:
    objectives = {entry.budget.objective for entry in entries if entry.budget.objective is not None}
    if not objectives:
        return []
    label = f"objective of {objective_text(min(objectives))}" if len(objectives) == 1 else "objective"
    return [Line2D([], [], label=label, **OBJECTIVE_LOOK)]  # type: ignore[arg-type]


def _downtime_title(entries: Sequence[Entry]) -> str:
    """Return which entries miss their objective, and the largest cause of the one with the most downtime."""
    worst = min(entries, key=lambda entry: entry.budget.availability.value)
    sentences = []
    if statuses := {entry.label: status for entry in entries if (status := objective_status(entry.budget))}:
        missing = [quoted(label) for label, status in statuses.items() if status == "misses"]
        if missing and len(entries) <= 1:
            sentences.append("The objective is missed")
        elif missing:
            verb = "miss" if len(missing) > 1 else "misses"
            sentences.append(f"{listed(truncate_names(missing, MOST_NAMED))} {verb} the objective")
        else:
            sentences.append(
                "The objective is undecided" if "undecided" in statuses.values() else "The objective holds"
            )
    if not worst.budget.causes:
        return ". ".join([*sentences, "No downtime was found"])
    cause, share = next(iter(worst.budget.causes.items()))
    part = format_quantity(min(share.value / (1.0 - worst.budget.availability.value), 1.0), "share", 2)
    owner = f" of {quoted(worst.label)}" if len(entries) > 1 else ""
    amount = "All" if len(worst.budget.causes) == 1 else part
    return ". ".join([*sentences, f"{amount} of the downtime{owner} comes from {quoted(str(cause))}"])


# Periods


@style.styled
def plot_periods(selection: Selection) -> style.Picture:
    """Implement `Selection.plot_periods`. Raises: DsimError."""
    entries = _entries(selection, "plot_periods", MOST_PANELS)
    figure, panels = style.make_panels(len(entries), columns=1, height_in=PERIOD_PANEL_IN + 1.0 / len(entries))
    for axes, entry in zip(panels, entries, strict=True):
        _draw_periods(axes, entry)
        alike = [one.budget for one in entries if one.budget.period_s == entry.budget.period_s]
        axes.set_ylim(*_log_limits(alike))
    lengths = {period_text(entry.budget.period_s) for entry in entries}
    panels[-1].set_xlabel("periods in order of time")
    objectives = _objective_handles(entries)
    colours = {"meets the objective": style.SKY, "misses it": style.VERMILLION} if objectives else {}
    title = f"Downtime in each period of {min(lengths)}" if len(lengths) == 1 else "Downtime in each period"
    style.draw_legend(figure, title, style.legend_patches(colours) + objectives)
    is_cut = any(len(entry.budget.periods) > MOST_PERIODS for entry in entries)
    cut = [f"Only the first {MOST_PERIODS} periods are drawn."] if is_cut else []
    style.footnote(figure, *_notes(entries), " ".join([*cut, "No bar means almost no downtime."]))
    return figure


def _period_downtimes(budget: ErrorBudget) -> np.ndarray:
    """Return the downtime of each period that is drawn, in the unit of the axis."""
    bad_shares = 1.0 - np.array(budget.periods[:MOST_PERIODS])
    return np.asarray(bad_shares * budget.period_s / downtime_unit(budget.period_s).scale)


def _allowed_downtime(budget: ErrorBudget) -> float:
    allowed_share = math.inf if budget.objective is None else 1.0 - budget.objective
    return allowed_share * budget.period_s / downtime_unit(budget.period_s).scale


def _log_limits(budgets: Sequence[ErrorBudget]) -> tuple[float, float]:
    allowed = [one for one in map(_allowed_downtime, budgets) if 0.0 < one < math.inf]
    sizes = np.concatenate([allowed, *map(_period_downtimes, budgets)])
    sizes = sizes[sizes > 0.0] if sizes.any() else np.ones(1)
    lowest = min([max(sizes.min(), LOG_RANGE * sizes.max()), *allowed])
    return 10.0 ** math.floor(math.log10(lowest / 2.0)), 2.0 * float(sizes.max())


def _draw_periods(axes: Axes, entry: Entry) -> None:
    budget = entry.budget
    downtimes, allowed = _period_downtimes(budget), _allowed_downtime(budget)
    colours = [style.VERMILLION if downtime > allowed else style.SKY for downtime in downtimes]
    axes.bar(np.arange(1, len(downtimes) + 1), downtimes, 0.8, color=colours)
    if budget.objective is not None:
        axes.axhline(allowed, **OBJECTIVE_LOOK)  # type: ignore[arg-type]
    axes.set_xlim(0.0, len(downtimes) + 1.0)
    axes.set_ylim(*_log_limits([budget]))
    axes.set_yscale("log")
    axes.xaxis.set_major_locator(MaxNLocator(integer=True))
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: format_number(value)))
    axes.yaxis.set_minor_locator(NullLocator())
    axes.grid(axis="x", visible=False)
    axes.set_ylabel(f"downtime in {downtime_unit(budget.period_s).symbol}")
    axes.set_title(f"{entry.label}: {_missed_text(budget)}")


def _missed_text(budget: ErrorBudget) -> str:
    missed = budget.missed_periods
    if budget.objective is None:
        return f"{format_estimate(budget.availability, 'share')} available"
    if math.isnan(missed.value):
        return missed.reason
    interval = f" ({format_interval_ends(missed, 'share')})" if missed.half_width > 0.0 else ""
    periods = f"the periods of {period_text(budget.period_s)}"
    return f"{format_quantity(missed.value, 'share', 2)}{interval} of {periods} miss {objective_text(budget.objective)}"
