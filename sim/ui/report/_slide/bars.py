"""The bars of a slide: the breakdown of the verdicts or of the harm, or the error budget."""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from html import escape
from typing import NamedTuple

from sim.answer._breakdown_tables import few_samples_note, heading_parts, shown_rows
from sim.answer._breakdowns import NEGLIGIBLE
from sim.answer._budget.causes import OTHER_CAUSES, downtimes_s, main_causes
from sim.answer._budget.rows import BudgetRow, BudgetRows
from sim.answer._budget.wording import downtime_text, objective_text, period_text, total_downtime_text
from sim.answer._overview.why import INVISIBLE, Section
from sim.answer._tables.figures import estimate_text
from sim.core.numbers import Kind, format_estimate
from sim.experiment._long_run.budget import ErrorBudget
from sim.experiment._selection.breakdown.cohorts import PAIRED
from sim.experiment._selection.breakdown.rows import Rows
from sim.experiment._selection.budgets import objective_status
from sim.ui.report._slide.variants import colour_class

MOST_PANELS, MOST_ROWS = 3, 5
PANEL_LINES, LEAST_ROW_LINES = 3.0, 2
"""The height of a panel's title, and the least height of a row, in bars. A row's name may take two lines."""


class Bar(NamedTuple):
    variant: str
    value: float
    text: str


class Panel(NamedTuple):
    """Named rows of bars on one scale. `limit` is the value at which a line crosses them, or nan."""

    title: str
    rows: Sequence[tuple[str, Sequence[Bar]]]
    subtitle: str = ""
    note: str = ""
    limit: float = math.nan
    least_top: float = 0.0

    @property
    def top(self) -> float:
        """The value of a bar that has the full length."""
        values = (self.least_top, self.limit, *(bar.value for _, bars in self.rows for bar in bars))
        return max(filter(math.isfinite, values))

    @property
    def lines(self) -> float:
        """The height, in bars."""
        return PANEL_LINES + bool(self.note) + sum(max(len(bars), LEAST_ROW_LINES) for _, bars in self.rows)


# Breakdowns


def breakdown_panels(sections: Sequence[Section], room_lines: float) -> list[Panel]:
    """Return the sections of the table *Why* that fit in `room_lines`. Each variant gets one before any gets two."""
    shown = _merged(sections)
    earlier = [sum(other.variant == one.variant for other in shown[:number]) for number, one in enumerate(shown)]
    shown = [shown[number] for number in sorted(range(len(shown)), key=earlier.__getitem__)]
    panels: list[Panel] = []
    for count in range(min(len(shown), MOST_PANELS), 0, -1):
        least_rows = 2 if count > 1 else 1
        for most_rows in range(MOST_ROWS, least_rows - 1, -1):
            panels = [_breakdown_panel(section, most_rows) for section in shown[:count]]
            if sum(panel.lines for panel in panels) <= room_lines:
                return _with_shared_scales(panels)
    return panels


def _merged(sections: Sequence[Section]) -> list[Section]:
    """Put the variants of one flow side by side, unless each is paired with other requests of the baseline."""
    found: dict[Hashable, Section] = {}
    for section in sections:
        cohort, subject = section.rows.cohort, section.subject
        is_paired = cohort is not None and cohort.name == PAIRED
        key = section.flow, subject.noun, cohort, section.variant if is_paired else ""
        if (known := found.get(key)) is None:
            found[key] = section
        elif _agree(known.rows, section.rows):
            populations, services = known.subject.populations, known.subject.services
            both = replace(subject, populations=populations | subject.populations, services=services + subject.services)
            found[key] = Section(section.flow, both, both.times(cohort) if cohort else both.failures(), known.variant)
        else:
            found[key, section.variant] = section
    return list(found.values())


def _agree(one: Rows, other: Rows) -> bool:
    """Return whether a variant that both have has the same total. It differs if other jobs of it were compared."""
    shared = one.values.keys() & other.values.keys()
    return all(math.isclose(one.value(variant).value, other.value(variant).value) for variant in shared)


def _with_shared_scales(panels: Sequence[Panel]) -> list[Panel]:
    """Give one scale to the panels that have the same title."""
    return [one._replace(least_top=max(other.top for other in panels if other.title == one.title)) for one in panels]


def _breakdown_panel(section: Section, most_rows: int) -> Panel:
    rows = section.rows
    unit: Kind = "time" if rows.cohort else "share"
    totals = {variant: rows.value(variant).value for variant in rows.values}
    found: list[tuple[str, Sequence[Bar]]] = []
    for name, part in shown_rows(rows, most_rows, NEGLIGIBLE):
        estimates = {variant: rows.value(variant, part) for variant in rows.values}
        if not found or any(one.value > INVISIBLE * totals[variant] for variant, one in estimates.items()):
            found.append(
                (name, [Bar(variant, one.value, estimate_text(one, unit)) for variant, one in estimates.items()])
            )
    title, cohort = heading_parts(section.subject, rows)
    is_sampled = not all(one.is_followed_in_full for one in section.subject.populations.values())
    note = few_samples_note(rows, section.subject.noun) if is_sampled else ""
    return Panel(f"{section.flow}: {title[0].lower()}{title[1:]}", found, cohort, note)


# The error budget


def budget_panels(found: BudgetRows, charted: Sequence[str], room_lines: float) -> list[Panel]:
    """Return the downtime of the traffic class that has the most, in total and by cause."""
    classes = [row for row in found.rows if row.has_causes and any(variant in row.budgets for variant in charted)]
    if not classes:
        return []
    row = min(classes, key=lambda one: min(budget.availability.value for budget in one.budgets.values()))
    budgets = {variant: row.budgets[variant] for variant in charted if variant in row.budgets}
    total = _total_panel(row, budgets)
    most_causes = int((room_lines - total.lines - PANEL_LINES) / max(len(budgets), LEAST_ROW_LINES)) - 1
    causes = list(_cause_rows(budgets, min(max(most_causes, 1), MOST_ROWS)))
    return [total, Panel("Downtime by cause", causes)] if causes else [total]


def _total_panel(row: BudgetRow, budgets: dict[str, ErrorBudget]) -> Panel:
    first = next(iter(budgets.values()))
    rows = []
    for variant, budget in budgets.items():
        name = f"{variant}: {format_estimate(budget.availability, 'share', spread=False)}"
        if status := objective_status(budget):
            name += f", {status}"
        rows.append((name, [Bar(variant, 1.0 - budget.availability.value, _downtime_text(budget, first))]))
    title = f"Error budget of {row.label}: downtime per {period_text(first.downtime_period_s)}"
    if first.objective is None or any(one.objective != first.objective for one in budgets.values()):
        return Panel(title, rows)
    allowed = downtime_text((1.0 - first.objective) * first.downtime_period_s, first.downtime_period_s)
    note = f"Red line: the objective of {objective_text(first.objective)} allows {allowed}."
    return Panel(title, rows, note=note, limit=1.0 - first.objective)


def _downtime_text(budget: ErrorBudget, first: ErrorBudget) -> str:
    is_same_period = budget.downtime_period_s == first.downtime_period_s
    return total_downtime_text(budget) + ("" if is_same_period else f" per {period_text(budget.downtime_period_s)}")


def _cause_rows(budgets: dict[str, ErrorBudget], most: int) -> Iterator[tuple[str, list[Bar]]]:
    named = main_causes(budgets.values(), most)
    period_s = next(iter(budgets.values())).downtime_period_s
    shares = {
        variant: {
            name: downtime_s / budget.downtime_period_s for name, downtime_s in downtimes_s(budget, named).items()
        }
        for variant, budget in budgets.items()
    }
    for name in (*map(str, named), OTHER_CAUSES):
        values = {variant: own.get(name, 0.0) for variant, own in shares.items()}
        if any(values.values()):
            yield name, [Bar(variant, one, downtime_text(one * period_s, period_s)) for variant, one in values.items()]


# HTML


def panel_html(panel: Panel, charted: Sequence[str]) -> str:
    """Return a panel as a table, which still has all figures if a viewer removes the styles."""
    top = panel.top or 1.0
    limit = f' class="limit" style="--at:{panel.limit / top:.3f}"' if math.isfinite(panel.limit) else ""
    rows = (
        f'<tr><th scope="row"><span title="{escape(name)}">{escape(name)}</span></th>'
        f"<td{limit}>{''.join(_bar_html(bar, top, charted) for bar in bars)}</td></tr>"
        for name, bars in panel.rows
    )
    is_grouped = any(len(bars) > 1 for _, bars in panel.rows)
    variants = dict.fromkeys(bar.variant for _, bars in panel.rows for bar in bars)
    legend = legend_html(list(variants), charted) if is_grouped or (charted[1:] and len(variants) == 1) else ""
    note = f'<p class="detail">{escape(panel.note)}</p>' if panel.note else ""
    title = f'<p><b>{escape(panel.title)}</b> <span class="subtitle">{escape(panel.subtitle)}</span> {legend}</p>'
    return f'<div class="bars">{title}<table>{"".join(rows)}</table>{note}</div>'


def _bar_html(bar: Bar, top: float, charted: Sequence[str]) -> str:
    share = bar.value / top if math.isfinite(bar.value) else 0.0
    colour = colour_class(bar.variant, charted)
    return f'<div class="{colour}" style="--size:{share:.3f}" title="{escape(bar.variant)}">{escape(bar.text)}</div>'


def legend_html(variants: Sequence[str], charted: Sequence[str]) -> str:
    return " ".join(f'<span class="label {colour_class(name, charted)}">{escape(name)}</span>' for name in variants)
