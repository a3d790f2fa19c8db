"""The output of `dsim capacity`: sentences, and the load curve as a table and a plot."""

import math
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np
from matplotlib.ticker import FuncFormatter, LogLocator, NullLocator

from sim.answer.judgements.claims import claim_sentence
from sim.answer.tables.figure_text import utilization_text
from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.scenario.analysis import words
from sim.search.capacity.load_search import PRECISION
from sim.search.capacity.results import Capacities, Capacity, LoadPoint
from sim.search.capacity.unknowns import CapacityRange
from sim.search.rare_faults.claims import TOO_FEW_FAULTS
from sim.search.stability import NoBacklogGrowthGoal
from sim.ui.report import style

SAME_LOAD = 0.002
"""Loads that differ by less than this share can print alike."""
CLOSE = 0.05
"""Tested loads within this relative distance of the capacity are omitted from the table of the load curve."""
NEAR = 1.1
"""Loads at which some runs do not recover are reported up to this multiple of the capacity."""
HALF = 0.5
"""Utilization of the busiest resource below which a missed objective is attributed to something other than capacity."""


def capacity_sentences(found: Capacities) -> list[str]:
    """Return one sentence per variant, the highest capacity first, then why any other variant has none."""
    first, *others = found
    name = first.variant if others or found.without else found.scenario
    if first.across:
        lines = [f"{name} {first.across.sentence(found.claim)}"]
    else:
        lines = [f"{name} carries {_capacity_text(first)} with {found.claim}; {_busiest_text(first)}"]
    for capacity in others:
        if capacity.across:
            is_repeated = first.across and set(capacity.across.depends_on) <= set(first.across.depends_on)
            across = replace(capacity.across, depends_on=()) if is_repeated else capacity.across
            lines.append(f"{capacity.variant} {across.sentence(found.claim)}")
            continue
        if first.values == "pessimistic" or not first.is_limit:
            lines.append(f"{capacity.variant} carries {_capacity_text(capacity)}; {_busiest_text(capacity)}")
            continue
        share = 1.0 - _comparable_amount(capacity) / _comparable_amount(first)
        less = f"{abs(100.0 * share):.0f} % {'less' if share > -0.005 else 'more'}"
        if _overlap(capacity, first):
            less = "which is not significantly less"
        lines.append(f"{capacity.variant} carries {_capacity_text(capacity)}, {less}; {_busiest_text(capacity)}")
    return [*lines, *found.without.values()]


def _overlap(lower: Capacity, higher: Capacity) -> bool:
    """Return whether the intervals of two capacities overlap."""
    low, high = (one.total_per_s if one.declared_per_s else one.users for one in (lower, higher))
    return low.high >= high.low and high.high >= low.low


def _comparable_amount(capacity: Capacity) -> float:
    """Return the capacity in users or requests per second. Load factors are not comparable between variants."""
    return capacity.total_per_s.value if capacity.declared_per_s else capacity.users.value


def capacity_caveats(found: Capacities) -> list[str]:
    """Return the caveats about the capacities, each once, prefixed by its variants unless it applies to all."""
    best = found.found[0]
    load_ratio = f"{_load_text(best, best.load.value)} is {words.format_factor(best.load.value)} the load in the file."
    by_text: dict[str, list[Capacity]] = {load_ratio: list(found.found)}
    for capacity in found:
        for text in _capacity_remarks(capacity):
            by_text.setdefault(text, []).append(capacity)
    return [
        text if len(about) == len(found.found) else f"{listed([capacity.variant for capacity in about])}: {text}"
        for text, about in by_text.items()
    ]


def _capacity_remarks(capacity: Capacity) -> Iterator[str]:
    if capacity.stopped_after:
        yield (
            f"This is a partial answer after {capacity.stopped_after} runs: the range is from the highest load "
            "that held to the lowest that did not, and nothing is confirmed on fresh seeds. "
            f"--budget {max(5 * capacity.stopped_after, 100)}runs searches further."
        )
    if capacity.outlook and (beyond := capacity.outlook.extrapolation(capacity.total_per_s.value)):
        yield f"This is an extrapolation: {words.format_rate(capacity.total_per_s.value)} is {beyond}."
    if capacity.across:
        yield f"Latencies and loads below are those of the {capacity.values} values."
        yield f"With the {capacity.values} values, {_busiest_text(capacity)}."
    if not capacity.is_limit:
        yield "The claim held at the highest load that was tried; higher loads were not simulated."
    elif isinstance(capacity.binding, NoBacklogGrowthGoal):
        reasons = [point.instability for point in capacity.curve if point.load > capacity.at.load and point.instability]
        yield from (f"The claim alone would allow more, but beyond this load {reason}." for reason in reasons[:1])
    elif len(capacity.goals) > 1:
        yield f"{capacity.binding.claim.text} fails first."
    if capacity.growing:
        yield f"Each load arrives at once, and the autoscaler of {listed(capacity.growing)} needs time to follow."
    if capacity.confirmation and capacity.refuted_load is not None:
        refuted = _load_text(capacity, capacity.refuted_load)
        yield f"The search found {refuted}, but fresh runs failed there, so the answer is lower."
    if capacity.confirmation:
        yield f"{capacity.confirmation.sentence}."
    is_long_run = capacity.is_long_run(capacity.binding)
    if is_long_run and (undecided := [point for point in capacity.curve if point._is_undecided]):
        open_claims = [judged for judged in undecided[0].long_run if judged.status == "undecided"]
        yield f"At {_load_text(capacity, undecided[0].load)}: {'; '.join(map(claim_sentence, open_claims))}."
    if (
        capacity.refuted_load is None
        and not (capacity.stopped_after or is_long_run)
        and capacity.values != "pessimistic"
        and capacity.load.half_width > PRECISION * capacity.load.value
    ):
        yield (
            f"After {capacity.replications} runs of each load the answer is known to "
            f"±{100.0 * capacity.load.half_width / capacity.load.value:.0f} %; longer runs (run.duration) narrow it."
        )
    for point in capacity.curve:
        if (point.fates or point.has_collapsed) and capacity.at.load <= point.load <= NEAR * capacity.load.value:
            yield f"Stay well below: at {_load_text(capacity, point.load)}, {_bad_runs_text(point)}."
            return


def _bad_runs_text(point: LoadPoint) -> str:
    if not point.fates:  # the first run collapsed
        return point.instability
    worse, better = point.fates[0].groups
    return f"{worse.count} of {worse.count + better.count} runs {point.fates[0].happened}"


def _capacity_text(capacity: Capacity) -> str:
    """Return `812/s (798 to 826)`, `40 users (38 to 41)`, or for mixed traffic the total rate and its users."""
    if capacity.stopped_after and not capacity.is_limit:
        return f"at least {_load_text(capacity, capacity.load.value)}"
    users, total = capacity.users, _with_interval(capacity.total_per_s, "/s")
    if not capacity.declared_users:
        return total
    value, low, high = (float(np.floor(count + 1e-9)) for count in (users.value, users.low, users.high))
    if capacity.declared_per_s:
        return f"{total} in total at {value:,.0f} users"
    return _with_interval(Estimate(value, low, high), " users")


def _with_interval(estimate: Estimate, unit: str) -> str:
    """Format an estimate with its interval, with as many decimals as the interval justifies."""
    half_width = estimate.half_width if estimate.half_width > 0.0 else estimate.value / 100.0
    decimals = max(0, -math.floor(math.log10(half_width))) if half_width > 0.0 else 0
    value, low, high = (f"{number:,.{decimals}f}" for number in (estimate.value, estimate.low, estimate.high))
    return f"{value}{unit} ({low} to {high})" if estimate.has_interval else f"{value}{unit}"


def _busiest_text(capacity: Capacity) -> str:
    busiest = capacity.at.busiest
    if busiest is None:
        return "no resource was seen to saturate"
    label = busiest.label if busiest.utilization >= HALF else f"{busiest.label}, but far from saturated"
    if capacity.is_long_run(capacity.binding):  # a fault or a new version may load the system far more than that
        label = f"{busiest.label} in the runs, without the long run's faults and releases"
    return f"{label}: {busiest.name} at {utilization_text(busiest.utilization)}"


def _load_text(capacity: Capacity, load: float) -> str:
    rate = f"{words.format_number(capacity.total_per_s_at(load), 4)}/s"
    return rate if capacity.declared_per_s else f"{math.floor(capacity.declared_users * load + 1e-9):,} users ({rate})"


def _axis_load(capacity: Capacity, load: float) -> float:
    return capacity.total_per_s_at(load) if capacity.declared_per_s else capacity.declared_users * load


def curve_grid(found: Capacities) -> TextTable:
    """Return the table of the load curve, with one row per variant and load."""
    rows = [(capacity, point) for capacity in found for point in _table_points(capacity)]
    several = len(found.found) > 1
    columns: dict[str, Any] = {
        "variant": (lambda row: row[0].variant) if several else None,
        "load": lambda row: _load_text(row[0], row[1].load),
        "% of the file's": lambda row: words.format_number(100.0 * row[1].load),
    }
    for number in range(len(found.found[0].goals)):
        columns[_goal_label(found, number)] = lambda row, n=number: _value_text(row[0], row[1], n)
    columns["busiest"] = lambda row: _utilization_text(row[1])
    columns["runs"] = lambda row: str(row[1].replications)
    columns["holds"] = lambda row: _outcome_text(*row)
    return TextTable.of("Loads that were tried", rows, columns, names=1 + several)


def _outcome_text(capacity: Capacity, point: LoadPoint) -> str:
    """Return whether a load holds. The capacity is interpolated, and so can round to a load that has just failed.

    A confirmation accepts a value that is beyond the limit by less than its noise.
    """
    if point.holds:
        is_beyond = any(goal.is_missed_by(one.value) for goal, one in zip(capacity.goals, point.values, strict=True))
        return "at the limit" if is_beyond else "yes"
    if point._is_undecided:
        return "undecided"
    return "at the limit" if point.load < (1.0 + SAME_LOAD) * capacity.load.value else "no"


def _goal_label(found: Capacities, number: int) -> str:
    metric = found.found[0].goals[number].metric
    return f"long-run {metric}" if any(one.is_long_run(one.goals[number]) for one in found) else metric


def _value_text(capacity: Capacity, point: LoadPoint, number: int) -> str:
    value = point.values[number]
    return "–" if value.reason == TOO_FEW_FAULTS else capacity.goals[number].format_value(value.value)


def _utilization_text(point: LoadPoint) -> str:
    return "–" if point.busiest is None else utilization_text(point.busiest.utilization)


def _table_points(capacity: Capacity) -> list[LoadPoint]:
    """Return the loads to list: without the search steps close to the result, except for the final bracket."""
    beyond = next((point for point in capacity.curve if not point.holds), None)
    return [p for p in capacity.curve if p in (capacity.at, beyond) or abs(p.load / capacity.load.value - 1.0) > CLOSE]


def capacity_html(found: Capacities) -> str:
    return html_paragraph([*capacity_sentences(found), *capacity_caveats(found)]) + to_html(curve_grid(found))


@style.styled
def draw_capacity(found: Capacities) -> style.Picture:
    """Plot each metric of the claim against the load, with its limit and each variant's capacity."""
    goals = found.found[0].goals
    figure, panels = style.make_panels(len(goals), columns=1)
    looks = style.line_styles([capacity.variant for capacity in found], found._variant_order)
    for number, (axes, goal) in enumerate(zip(panels, goals, strict=True)):
        if goal.is_latency:
            axes.set_yscale("log")
            axes.yaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
            axes.yaxis.set_minor_locator(NullLocator())
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _, goal=goal: goal.format_value(value)))
        for capacity in found:
            look = {**looks[capacity.variant], "linewidth": 1.8}
            shown = [(_axis_load(capacity, point.load), point.values[number].value) for point in capacity.curve]
            axes.plot(*np.array([at for at in shown if math.isfinite(at[1])]).T, marker="o", markersize=4, **look)
            axes.axvline(_axis_load(capacity, capacity.load.value), **{**look, "linewidth": 1.0, "alpha": 0.6})
        limit = goal.claim.limit
        axes.axhline(limit, color=style.GREY, linewidth=1.0)
        axes.annotate(
            goal.claim.text, (0.01, limit), xycoords=("axes fraction", "data"), xytext=(0, 3),
            textcoords="offset points", color=style.GREY,
        )  # fmt: skip
        axes.set_ylabel(_goal_label(found, number))
        axes.set_xlabel("requests a second" if found.found[0].declared_per_s else "users")
    style.draw_heading(figure, capacity_sentences(found)[0].partition(";")[0], looks)
    return figure


def capacity_document(found: Capacities) -> dict[str, Any]:
    """Return the result as plain data for `--json`; numbers may be inf or nan."""
    return {
        "scenario": found.scenario,
        "claim": found.claim,
        "answers": capacity_sentences(found),
        "notes": capacity_caveats(found),
        "variants": found.summary().reset_index().to_dict("records"),
        "ranges": {one.variant: _range_across_unknowns(one) for one in found},
        "confirmations": {one.variant: one.confirmation and one.confirmation.to_json_data() for one in found},
        "first_full": {capacity.variant: _busiest_documents(capacity) for capacity in found},
        "curve": found.curve().to_dict("records"),
        "without": dict(found.without),
    }


def _range_across_unknowns(capacity: Capacity) -> dict[str, Any]:
    """Return the capacity's range between the pessimistic and optimistic values of the scenario's unknowns. Without
    unknowns, its value and both ends are equal."""
    amount = capacity.amount
    across = capacity.across or CapacityRange(amount, amount, amount)
    return {
        "value": across.value,
        "low": across.low,
        "high": across.high,
        "unit": "requests/s" if capacity.declared_per_s else "users",
        "depends_on": [unknown.key for unknown in across.depends_on],
        "curve_values": capacity.values or None,
    }


def _busiest_documents(capacity: Capacity) -> list[dict[str, str | float]]:
    busiest = capacity.at.busiest
    return [{"kind": busiest.kind, "name": busiest.name, "busy": busiest.utilization}] if busiest else []
