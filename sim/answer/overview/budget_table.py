"""Lay out the error budget: the variants side by side, or the lines of each subject and variant."""

__lazy_modules__ = ["sim.answer.budget.causes"]

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.answer.budget.causes import MOST_CAUSES, OTHER_CAUSES, differing_causes, downtimes_s, main_causes
from sim.answer.budget.rows import BudgetRow, BudgetRows
from sim.answer.budget.wording import (
    bad_items_text,
    downtime_text,
    episodes_text,
    missed_text,
    objective_text,
    period_text,
    total_downtime_text,
)
from sim.answer.overview.blocks import Block, Paragraph, labelled, without_repeated_labels
from sim.answer.overview.flow_rows import is_side_by_side
from sim.answer.overview.flow_table import ABSENT
from sim.answer.overview.headline import with_owners
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_estimate
from sim.core.words import listed, quoted, truncate_names
from sim.experiment.selection.budgets import objective_status

TITLE = "Error budget"
AVAILABILITY, OBJECTIVE = "long-run availability", "objective"
ALL_CAUSES, WITHOUT_SERVICE = "in total", "time without service"
EPISODES = "  = episodes × each"
NEGLIGIBLE = 0.01
"""A smaller share of the downtime is lost in the rounding of the total, and gets no line."""
TOO_FEW, TRIVIAL_BOUND = "too few simulated", 0.9
"""If no item failed and the availability is only known to exceed less than this, the words replace the bound."""


def budget_blocks(found: BudgetRows, baseline: str | None = None) -> list[Block]:
    """Return the table, and the remarks on wide intervals and on the causes that differ from those of `baseline`."""
    if not found.rows:
        return []
    layout = _side_by_side if is_side_by_side(found.variants) else _line_by_line
    grid = replace(layout(found.rows, found.variants, _Headers(found.rows)), caption=method_remark(found))
    differences = list(_difference_sentences(found, baseline)) if baseline else []
    remarks = [*labelled("Causes", differences), *labelled("Uncertain", _reasons(found))]
    return [grid, Paragraph(remarks)] if remarks else [grid]


class _Headers:
    """The names of the figures. A period is named here if all budgets share it, and otherwise with each figure."""

    def __init__(self, rows: Sequence[BudgetRow]) -> None:
        budgets = [budget for row in rows for budget in row.budgets.values()]
        self._downtime_periods = {period_text(one.downtime_period_s) for one in budgets}
        self._periods = {period_text(one.period_s) for one in budgets if one.objective is not None}
        objectives = {objective_text(one.objective) for one in budgets if one.objective is not None}
        self.objective = f"{OBJECTIVE} {min(objectives)}" if len(objectives) == 1 else OBJECTIVE
        self.downtime = f"downtime per {min(self._downtime_periods)}" if self._has_one_downtime_period else "downtime"
        self.missed = f"periods of {min(self._periods)} missed" if len(self._periods) == 1 else "periods missed"

    @property
    def _has_one_downtime_period(self) -> bool:
        return len(self._downtime_periods) == 1

    def figures(self, row: BudgetRow, variant: str) -> dict[str, str]:
        """Return the figures of a budget by their names, without its causes. Only whole classes have objectives."""
        budget = row.budgets[variant]
        texts = {AVAILABILITY: format_estimate(budget.availability, "share"), self.objective: "", self.missed: ""}
        if budget.objective is not None and row.role != "part":
            status, missed = objective_status(budget), budget.missed_periods.value
            on_average = " on average" if status == "holds" and missed > 0.0 else ""
            own = f"{objective_text(budget.objective)} " if self.objective == OBJECTIVE else ""
            texts[self.objective] = f"{own}{status}{on_average}"
            period = f" of {period_text(budget.period_s)}" if len(self._periods) > 1 else ""
            texts[self.missed] = missed_text(budget.missed_periods) + period
        if budget.availability.value == 1.0 and budget.availability.low < TRIVIAL_BOUND:
            return texts | {AVAILABILITY: TOO_FEW, self.downtime: MISSING}
        per = "" if self._has_one_downtime_period else f" per {period_text(budget.downtime_period_s)}"
        return texts | {self.downtime: total_downtime_text(budget) + per}


class _CauseLine(NamedTuple):
    downtime: str
    episodes: str = ""
    items: str = ""

    def in_two_lines(self, cause: str) -> list[tuple[str, str]]:
        """Return the cells of the last two columns: the downtime with its cause, and below them its episodes."""
        episodes = [("", ", ".join(filter(None, [f"= {self.episodes}", self.items])))] if self.episodes else []
        return [(self.downtime, cause), *episodes]


def _cause_lines(row: BudgetRow, variants: Sequence[str]) -> dict[str, dict[str, _CauseLine]]:
    """Return the downtime of a subject in some variants, by cause and variant."""
    budgets = {variant: row.budgets[variant] for variant in variants if variant in row.budgets and row.has_causes}
    named = main_causes(budgets.values(), MOST_CAUSES + len(budgets) - 1)
    lines: dict[str, dict[str, _CauseLine]] = {name: {} for name in (*map(str, named), OTHER_CAUSES)}
    visible = set()
    for variant, budget in budgets.items():
        costs = {str(cause): cost for cause in named if (cost := budget.episode_cost(cause))}
        for name, downtime_s in downtimes_s(budget, named).items():
            episodes = (episodes_text(costs[name]), bad_items_text(costs[name])) if name in costs else ()
            lines[name][variant] = _CauseLine(downtime_text(downtime_s, budget.downtime_period_s), *episodes)
            if downtime_s >= NEGLIGIBLE * budget.downtime_s.value:
                visible.add(name)
    return {name: dict.fromkeys(budgets, _CauseLine("0")) | own for name, own in lines.items() if name in visible}


def _without_service(row: BudgetRow) -> dict[str, str]:
    """Return the time for which the closed-loop users of a class get no service, by variant."""
    shares = ((variant, one, one.without_service) for variant, one in row.budgets.items() if row.role == "class")
    return {
        variant: downtime_text(budget.as_downtime_s(share).value, budget.downtime_period_s)
        for variant, budget, share in shares
        if share and share.value
    }


def _state_text(row: BudgetRow, variant: str) -> str:
    cell = row.cells.get(variant)
    if cell is None or cell.state in ("same", "not counted"):
        return ""
    return "open" if cell.state == "open" else cell.state_text


def _side_by_side(rows: Sequence[BudgetRow], variants: Sequence[str], headers: _Headers) -> TextTable:
    lines = []
    for row in rows:
        figures = {variant: headers.figures(row, variant) for variant in row.budgets}
        names = next(iter(figures.values()))
        measures: dict[str, Mapping[str, str]] = {name: {v: own[name] for v, own in figures.items()} for name in names}
        causes, listed_measures = _cause_lines(row, variants), list(measures.items())
        for cause, own in causes.items():
            if len(causes) == 1:
                listed_measures[-1] = f"{headers.downtime}: {cause}", measures[headers.downtime]
            else:
                listed_measures.append((f"· {cause}", {variant: one.downtime for variant, one in own.items()}))
            listed_measures.append((EPISODES, {variant: one.episodes for variant, one in own.items()}))
        listed_measures.append((WITHOUT_SERVICE, _without_service(row)))
        for name, texts in (entry for entry in listed_measures if any(entry[1].values())):
            cells = (
                (texts.get(one, ABSENT), _state_text(row, one) if name == AVAILABILITY else "") for one in variants
            )
            lines.append([row.label, name, *(text for pair in cells for text in pair)])
    titles = ["", "", *(text for variant in variants for text in (variant, ""))]
    return _without_empty_columns(TextTable(TITLE, titles, without_repeated_labels(lines, names=1), names=2))


def _line_by_line(rows: Sequence[BudgetRow], variants: Sequence[str], headers: _Headers) -> TextTable:
    lines = []
    for row in rows:
        for variant in row.budgets:
            labels = [row.label, variant] if len(variants) > 1 else [row.label]
            availability, *figures = headers.figures(row, variant).values()
            causes = {name: own[variant] for name, own in _cause_lines(row, [variant]).items()}
            details = [line for name, one in causes.items() for line in one.in_two_lines(name)]
            total = ALL_CAUSES if len(causes) > 1 else details.pop(0)[1] if causes else ""
            details += [(text, WITHOUT_SERVICE) for own, text in _without_service(row).items() if own == variant]
            lines.append([*labels, availability, _state_text(row, variant), *figures, total])
            lines += [[*labels, "", "", "", "", *detail] for detail in details]
    names = 2 if len(variants) > 1 else 1
    two_lines = (headers.missed.replace(" missed", "\nmissed"), headers.downtime.replace(" per ", "\nper "))
    titles = [
        *[""] * names,
        AVAILABILITY.replace(" ", "\n"),
        "",
        headers.objective.replace(" ", "\n", 1),
        *two_lines,
        "",
    ]
    return _without_empty_columns(TextTable(TITLE, titles, without_repeated_labels(lines, names), names))


def _without_empty_columns(grid: TextTable) -> TextTable:
    return grid.select_columns([column for column, cells in enumerate(zip(*grid.rows, strict=True)) if any(cells)])


def _difference_sentences(found: BudgetRows, baseline: str) -> Iterator[str]:
    """Yield `two has 237 min less downtime from “hosts”` for each subject and variant in which causes differ."""
    subjects = [row for row in found.rows if row.has_causes]
    for row in (row for row in subjects if baseline in row.budgets):
        owners: dict[str, list[str]] = {}
        for variant, budget in row.budgets.items():
            period_s = budget.downtime_period_s
            clauses = [
                f"{downtime_text(abs(change.value) * period_s, period_s)} {'more' if change.value > 0.0 else 'less'} "
                f"{'' if number else 'downtime '}from {quoted(str(cause))}"
                for number, (cause, change) in enumerate(differing_causes(row.budgets[baseline], budget).items())
            ]
            if clauses:
                owners.setdefault(listed(truncate_names(clauses, MOST_CAUSES)), []).append(variant)
        subject = f"for {row.label}, " if len(subjects) > 1 else ""
        yield from (
            f"{subject}{listed(own)} {'have' if len(own) > 1 else 'has'} {text}" for text, own in owners.items()
        )


def _reasons(found: BudgetRows) -> list[str]:
    """Return what widens the intervals of the traffic classes, each reason once."""
    classes = [row for row in found.rows if row.role == "class"]
    reasons = (
        (variant, row.budgets[variant].availability.reason)
        for variant in found.long_runs
        for row in classes
        if variant in row.budgets
    )
    return with_owners(dict.fromkeys(reasons), found.variants)


def _independent_targets(found: BudgetRows) -> list[str]:
    """Return `2 of “db dies”` for each named cause with several targets. A store's name stands for all its servers."""
    budgets = [budget for row in found.rows if row.has_causes for budget in row.budgets.values()]
    named = {name for cause in main_causes(budgets) for name in cause.names}
    counts: dict[str, set[int]] = {}
    for variant, long_run in found.long_runs.items():
        faults = (one for one in found.results.models[variant].faults if one.at_random and not long_run.independent)
        for cause, count in Counter(
            one.cause for one in faults if one.cause in named and one.target[0] != "several"
        ).items():
            counts.setdefault(cause, set()).add(count)
    return [
        f"{listed(map(str, sorted(own)), 'or')} of {quoted(cause)}" for cause, own in counts.items() if max(own) > 1
    ]


def method_remark(found: BudgetRows) -> str:
    """Return how the figures were obtained, and what they assume."""
    long_runs = found.long_runs.values()
    drawn = period_text(min(one.timeline_s for one in long_runs))
    clauses = [f"from {drawn} of faults"]
    if hold_s := min((one.hold_s for one in long_runs if one.hold_s), default=0.0):
        hold = period_text(60.0 * round(hold_s / 60.0) if hold_s >= 120.0 else round(hold_s))
        clauses[0] += f", with outages simulated for at least {hold}"
    if shared := _independent_targets(found):
        clauses.append(f"targets that fail on their own: {listed(shared)}")
    if cycles_s := [one.cycle_s for one in long_runs if one.cycle_s]:
        clauses.append(f"scheduled work without repeat counts once in {period_text(cycles_s[0])}")
    if others := [variant for variant in found.variants if variant not in found.long_runs]:
        clauses.append(f"{listed(others)}: from the simulated runs")
    return "; ".join(clauses)
