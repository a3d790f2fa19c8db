"""The answer of `dsim capacity`: sentences, the curve as a table, and a picture of it."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np
from matplotlib.ticker import FuncFormatter, LogLocator, NullLocator

from sim.core.grid import Grid, paragraph, to_html
from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.experiment.capacity_range import CapacityRange
from sim.experiment.capacity_results import Capacities, Capacity, LoadPoint
from sim.experiment.goals import KeepsUp
from sim.experiment.load_search import PRECISION
from sim.scenario.analysis import words
from sim.scenario.analysis.sentences import name_stations
from sim.ui.report import style

CLOSE = 0.05
"""Relative to the answer."""
NEAR = 1.1
"""Fates up to this factor beyond the answer are worth a word."""
HALF = 0.5
"""If even the busiest part is less busy, something else than its capacity breaks the claim."""


def answers(found: Capacities) -> list[str]:
    """A sentence a variant, the one that carries most first; then those that have no answer, with the reason."""
    first, *others = found
    name = first.variant if others or found.without else found.scenario
    if first.across:
        lines = [f"{name} {first.across.sentence(found.claim)}"]
    else:
        lines = [f"{name} carries {_amount(first)} with {found.claim}; {_first_full(first)}"]
    for of in others:
        if of.across:
            is_repeated = first.across and set(of.across.depends_on) <= set(first.across.depends_on)
            across = replace(of.across, depends_on=()) if is_repeated else of.across
            lines.append(f"{of.variant} {across.sentence(found.claim)}")
            continue
        if first.values == "pessimistic" or not first.is_limit:
            lines.append(f"{of.variant} carries {_amount(of)}; {_first_full(of)}")
            continue
        share = 1.0 - _size(of) / _size(first)
        less = f"{abs(100.0 * share):.0f} % {'less' if share > -0.005 else 'more'}"
        lines.append(f"{of.variant} carries {_amount(of)}, {less}; {_first_full(of)}")
    return [*lines, *found.without.values()]


def _size(of: Capacity) -> float:
    """In what the answer is given: variants may declare different loads."""
    return of.users.value if of.declared_users else of.rate_per_s.value


def remarks(found: Capacities) -> list[str]:
    """What has to be known of the answers; each sentence once, with the variants that it is about."""
    best = found.found[0]
    of_the_file = f"{_rate(best, best.load.value)} is {words.factor(best.load.value)} the load in the file."
    whose: dict[str, list[Capacity]] = {of_the_file: list(found.found)}
    for of in found:
        for text in _remarks(of):
            whose.setdefault(text, []).append(of)
    return [
        text if len(about) == len(found.found) else f"{listed([of.variant for of in about])}: {text}"
        for text, about in whose.items()
    ]


def _remarks(of: Capacity) -> Iterator[str]:
    if of.outlook and (beyond := of.outlook.extrapolation(of.rate_per_s.value)):
        yield f"This is an extrapolation: {words.rate(of.rate_per_s.value)} is {beyond}."
    if of.across:
        yield f"Latencies and loads below are those of the {of.values} values."
        yield f"With the {of.values} values, {_first_full(of)}."
    if not of.is_limit:
        yield "The claim held at the highest load that was tried; higher loads were not simulated."
    elif isinstance(of.binding, KeepsUp):
        yield "The claim alone would allow more, but beyond this load the queues grow without end."
    elif len(of.goals) > 1:
        yield f"{of.binding.claim.text} fails first."
    if of.growing and _full_at(of):
        yield (
            f"Each load arrives at once, and the autoscaler of {listed(of.growing)} needs time to follow. With all "
            f"instances that it may start, the system saturates at {_full_at(of)}."
        )
    if of.confirmation and of.refuted_load is not None:
        yield f"The search found {_rate(of, of.refuted_load)}, but fresh runs failed there, so the answer is lower."
    if of.confirmation:
        yield f"{of.confirmation.sentence}."
    if of.refuted_load is None and of.values != "pessimistic" and of.load.half_width > PRECISION * of.load.value:
        yield (
            f"After {of.replications} runs of each load the answer is known to "
            f"±{100.0 * of.load.half_width / of.load.value:.0f} %; longer runs (run.duration) narrow it."
        )
    for point in of.curve:
        if point.fates and of.at.load <= point.load <= NEAR * of.load.value:
            worse, better = point.fates[0].groups
            yield (
                f"Stay well below: at {_rate(of, point.load)}, {worse.count} of {worse.count + better.count} runs "
                f"{point.fates[0].happened}."
            )
            return


def _amount(of: Capacity) -> str:
    """`812/s (798 to 826)`, `40 users (38 to 41)`, or both where there are both."""
    parts = [_with_ends(of.rate_per_s, "/s")] if of.declared_per_s else []
    if of.declared_users:
        value, low, high = (math.floor(users + 1e-9) for users in (of.users.value, of.users.low, of.users.high))
        parts.append(_with_ends(Estimate(value, low, high), " users"))
    return " and ".join(parts)


def _with_ends(estimate: Estimate, unit: str) -> str:
    """With as many decimals as the interval leaves."""
    half_width = estimate.half_width if estimate.half_width > 0.0 else estimate.value / 100.0
    decimals = max(0, -math.floor(math.log10(half_width))) if half_width > 0.0 else 0
    value, low, high = (f"{number:,.{decimals}f}" for number in (estimate.value, estimate.low, estimate.high))
    return f"{value}{unit} ({low} to {high})" if estimate.has_interval else f"{value}{unit}"


def _first_full(of: Capacity) -> str:
    busiest = of.at.busiest
    if busiest is None:
        return "nothing in it was seen to be full"
    stations = name_stations(busiest.stations)
    stations = stations[0].lower() + stations[1:]
    what = "saturates first" if busiest.share >= HALF else "busiest, but far from saturated"
    full_at = _full_at(of) if any(station.limits for station in busiest.stations) else ""
    return f"{what}: {stations} ({_busy(of.at)} utilization{full_at and f', saturates at {full_at}'})"


def _full_at(of: Capacity) -> str:
    """As `dsim explain` and `dsim run` say it; empty where that is not known, or the runs contradict it."""
    if of.across:
        return ""  # one figure would contradict the range
    is_known = of.explained is not None and 0.0 < of.explained.factor < math.inf and not of.declared_users
    if not (of.explained and is_known):
        return ""
    predicted_per_s = of.declared_per_s * of.explained.factor
    return "" if of.at.busiest and of.at.busiest.contradicts(predicted_per_s) else words.rate(predicted_per_s)


def _rate(of: Capacity, load: float) -> str:
    if of.declared_per_s:
        return f"{words.number(of.declared_per_s * load, 4)}/s"
    return f"{math.floor(of.declared_users * load + 1e-9):,} users"


def curve_grid(found: Capacities) -> Grid:
    """A row a variant and load."""
    rows = [(of, point) for of in found for point in _shown(of)]
    several = len(found.found) > 1
    columns: dict[str, Any] = {
        "variant": (lambda row: row[0].variant) if several else None,
        "load": lambda row: _rate(row[0], row[1].load),
        "% of the file's": lambda row: words.number(100.0 * row[1].load),
    }
    for number, goal in enumerate(found.found[0].goals):
        columns[goal.metric] = lambda row, n=number: row[0].goals[n].write(row[1].values[n].value)
    columns["busiest"] = lambda row: _busy(row[1])
    columns["runs"] = lambda row: str(row[1].replications)
    columns["holds"] = lambda row: "yes" if row[1].holds else "no"
    return Grid.of("Loads that were tried", rows, columns, names=1 + several)


def _busy(point: LoadPoint) -> str:
    return "–" if point.busiest is None else f"{100.0 * point.busiest.share:.0f} %"


def _shown(of: Capacity) -> list[LoadPoint]:
    """Without the steps of the search close to the answer, except for its two neighbours."""
    beyond = next((point for point in of.curve if not point.holds), None)
    return [p for p in of.curve if p in (of.at, beyond) or abs(p.load / of.load.value - 1.0) > CLOSE]


def capacity_html(found: Capacities) -> str:
    return paragraph([*answers(found), *remarks(found)]) + to_html(curve_grid(found))


@style.styled
def draw_capacity(found: Capacities) -> style.Picture:
    """A panel for each part of the claim: its metric against the load, its limit, and where each variant meets it."""
    goals = found.found[0].goals
    figure, panels = style.panels(len(goals), columns=1)
    looks = style.line_styles([of.variant for of in found])
    for number, (axes, goal) in enumerate(zip(panels, goals, strict=True)):
        if goal.is_latency:
            axes.set_yscale("log")
            axes.yaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
            axes.yaxis.set_minor_locator(NullLocator())
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _, goal=goal: goal.write(value)))
        for of in found:
            look = {**looks[of.variant], "linewidth": 1.8}
            unit = of.declared_per_s or of.declared_users
            shown = [(point.load * unit, point.values[number].value) for point in of.curve]
            axes.plot(*np.array([at for at in shown if math.isfinite(at[1])]).T, marker="o", markersize=4, **look)
            axes.axvline(of.load.value * unit, **{**look, "linewidth": 1.0, "alpha": 0.6})
        limit = goal.claim.limit
        axes.axhline(limit, color=style.GREY, linewidth=1.0)
        axes.annotate(
            goal.claim.text, (0.01, limit), xycoords=("axes fraction", "data"), xytext=(0, 3),
            textcoords="offset points", color=style.GREY,
        )  # fmt: skip
        axes.set_ylabel(goal.metric)
        axes.set_xlabel("requests a second" if found.found[0].declared_per_s else "users")
    style.heading(figure, answers(found)[0].partition(";")[0], [of.variant for of in found])
    return figure


def capacity_document(found: Capacities) -> dict[str, Any]:
    """Plain data; numbers may be inf or nan."""
    return {
        "scenario": found.scenario,
        "claim": found.claim,
        "answers": answers(found),
        "notes": remarks(found),
        "variants": found.summary().reset_index().to_dict("records"),
        "ranges": {one.variant: _range(one) for one in found},
        "confirmations": {one.variant: one.confirmation and one.confirmation.document() for one in found},
        "first_full": {of.variant: _stations(of) for of in found},
        "curve": found.curve().to_dict("records"),
        "without": dict(found.without),
    }


def _range(capacity: Capacity) -> dict[str, Any]:
    """Return the range across the unknowns; without unknowns all three figures are equal."""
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


def _stations(of: Capacity) -> list[dict[str, Any]]:
    busiest = of.at.busiest
    if busiest is None:
        return []
    return [{"kind": station.kind, "name": station.name, "busy": busiest.share} for station in busiest.stations]
