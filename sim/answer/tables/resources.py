"""The table of resources: every saturated one and the busiest others, ranked."""

__lazy_modules__ = ["sim.answer.tables.calculated_demand"]

import math
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from sim.answer.tables.calculated_demand import CalculatedDemands
from sim.answer.tables.figure_text import share_text, time_text, utilization_text
from sim.answer.tables.holders import Holder, main_holder
from sim.answer.tables.instances import idle_added_instances, odd_instances
from sim.core.grid import TextTable
from sim.core.numbers import MISSING
from sim.experiment.selection.distinct import is_used
from sim.experiment.selection.series import Phase
from sim.experiment.selection.usage import BUSY, Usage
from sim.experiment.selection.variant_resources import VariantResources

if TYPE_CHECKING:
    from sim.scenario.analysis.demands import Demand

TITLE = "Resources"
MOST_SIDE_BY_SIDE = 3
MOST_UNSATURATED = 4
"""The most rows of one variant for resources that are not saturated."""
RUNNER_UP = 0.5
"""A resource without a queue is listed if it has this share of the highest utilization."""
IDLE, LIGHT = 0.01, 0.2
"""Below the first utilization a resource is not listed, and below the second only if it is the busiest."""
MOST_ODD_INSTANCES = 3
ONLY_HOLDER = 0.995


class ResourceRow(NamedTuple):
    variant: str
    resource: str
    utilization: float
    saturated_s: float
    """The mean time per run for which it was saturated."""
    wait_s: float = math.nan
    demand: Demand | None = None
    """As `dsim explain` calculates it, whatever the runs show."""
    holder: Holder | None = None
    call_share: float = math.nan
    remark: str = ""

    def to_json_data(self) -> dict[str, object]:
        return {
            "resource": self.resource,
            "utilization": self.utilization,
            "saturated_s": self.saturated_s,
            "wait_mean_s": self.wait_s,
            "call_share": self.call_share,
            "held_by": self.holder and self.holder._asdict(),
            "calculated_demand": self.demand and {"mean": self.demand.mean, "peak": self.demand.peak},
            "remark": self.remark,
        }


def resource_rows(
    variant: VariantResources, phases: Sequence[Phase], variants: int, *, has_all_rows: bool = False
) -> list[ResourceRow]:
    """Return the rows of one variant: all used resources, or the notable ones for a table of so many variants."""
    outlook = variant.results.outlook(variant.name)
    demands = CalculatedDemands(outlook.demands if outlook else (), variant.outline)
    ranked = sorted(filter(is_used, variant.usages(phases)), key=lambda usage: _rank(usage, demands))
    rows = {
        usage: _row(variant.name, usage, demands)
        for usage in (ranked if has_all_rows else _choose(ranked, phases, variants))
    }
    return list(_with_each_core_wait_once(rows).values())


def _rank(usage: Usage, demands: CalculatedDemands) -> tuple[bool, bool, float, bool, bool]:
    """Among saturated resources, the one with the highest demand saturates first as the load grows. Slots come after
    an equally busy lock or CPU, for which their holders may only be waiting."""
    demand = demands.of(usage) if usage.saturated_s else None
    load = max(usage.mean_utilization, demand.mean if demand and demand.mean > 1.0 else 0.0)
    load = round(load, 2) if usage.saturated_s else load
    return not usage.saturated_s, usage.only_flushes, -load, not usage.mean("waiting") > IDLE, usage.is_slots


def _with_each_core_wait_once(rows: Mapping[Usage, ResourceRow]) -> dict[Usage, ResourceRow]:
    """Leave the wait for a core with the service if its own cores are saturated, and otherwise with its nodes."""
    full = {usage.family.services[0] for usage, row in rows.items() if usage.family.kind == "cpu" and row.saturated_s}
    on_listed_nodes = {name for usage in rows if usage.family.kind == "node" for name in usage.family.services}
    found = {}
    for usage, row in rows.items():
        is_node_of_full = usage.family.kind == "node" and not full.isdisjoint(usage.family.services)
        waits_for_node = usage.shares_nodes and usage.family.services[0] in on_listed_nodes
        if row.saturated_s or not (is_node_of_full or waits_for_node):
            found[usage] = row
        elif waits_for_node or row.utilization >= BUSY:
            found[usage] = row._replace(wait_s=math.nan)
    return found


def _choose(ranked: Sequence[Usage], phases: Sequence[Phase], variants: int) -> list[Usage]:
    saturated = [one for one in ranked if one.saturated_s]
    used = [one for one in ranked if one.mean_utilization >= (BUSY if one.only_flushes else IDLE)]
    if variants > MOST_SIDE_BY_SIDE:
        return saturated or used[:1]
    others = [one for one in ranked if not one.saturated_s and not one.only_flushes]
    least = (
        max(RUNNER_UP * max((one.mean_utilization for one in ranked), default=0.0), LIGHT) if variants == 1 else BUSY
    )
    notable = [
        one
        for one in others
        if one.mean_utilization >= least
        or (one.differs and one.mean_utilization >= LIGHT)
        or (one.mean_utilization >= IDLE and one.mean("waiting") >= len(one.members[0]))
        or one.utilization.extremes(one.windows.lasting(phases))[1] >= BUSY
    ]
    families = {one.family for one in (*saturated, *used[:1], *notable[:MOST_UNSATURATED])}
    return [one for one in ranked if one.family in families and not _is_idle_standby(one)]


def _is_idle_standby(usage: Usage) -> bool:
    standbys = {name for one in usage.family.services for name in usage.windows.outline.service(one).secondaries}
    return usage.mean_utilization < IDLE and not usage.saturated_s and standbys.issuperset(usage.members[0])


def _row(variant: str, usage: Usage, demands: CalculatedDemands) -> ResourceRow:
    figures = usage.mean("utilization"), usage.saturated_s, usage.mean("wait")
    holder = main_holder(usage.use)
    return ResourceRow(variant, usage.name, *figures, demands.of(usage), holder, usage.call_share, _remark(usage))


def _remark(usage: Usage) -> str:
    if usage.family.is_computed:
        source = "its share of the messages" if usage.family.kind == "queue" else "the measured calls"
        return f"its utilization is calculated from {source}"
    if usage.only_flushes:
        return "it only flushes a log, and each flush commits all waiting writes"
    return "the utilization is that of the busiest lock at each time" if usage.is_busiest_lock else ""


def instance_notes(variant: VariantResources, phases: Sequence[Phase], rows: Sequence[ResourceRow]) -> list[str]:
    """Return a sentence for each instance that differs from its peers in a way that the rows do not show."""
    shown = {row.resource for row in rows if row.variant == variant.name}
    with_row = {one.members[0][0] for one in variant.usages(phases) if one.name in shown and len(one.members[0]) <= 1}
    notes = []
    for odd in odd_instances(variant.windows, phases):
        if odd.name not in with_row:
            share = odd.share_text if odd.phase is variant.windows.whole else f"{odd.share_text} ({odd.phase.label})"
            notes.append("; ".join(filter(None, [f"{odd.name} {share}", odd.outcome_text])))
    return [*idle_added_instances(variant.windows), *notes][:MOST_ODD_INSTANCES]


def resources_grid(rows: Sequence[ResourceRow], notes: Sequence[str], *, has_variants: bool) -> TextTable | None:
    """Return the table without its empty columns, or None if there is nothing to show."""
    if not rows:
        return TextTable(TITLE, ["instances that differ"], [[note] for note in notes]) if notes else None
    first_rows = {row.variant: row for row in reversed(rows)}
    labels: dict[str, Callable[[ResourceRow], str]] = {
        "variant": lambda row: row.variant if has_variants and row is first_rows[row.variant] else "",
        "resource": lambda row: row.resource,
        "held by": lambda row: _holder_text(row.holder),
    }
    figures: dict[str, Callable[[ResourceRow], str]] = {
        "share of\nthe calls": lambda row: "" if math.isnan(row.call_share) else share_text(row.call_share),
        "mean\nutilization": lambda row: utilization_text(row.utilization),
        "saturated\nfor": lambda row: time_text(row.saturated_s) if row.saturated_s > 0.0 else "",
        "mean wait\nper call": lambda row: time_text(row.wait_s).replace(MISSING, ""),
    }
    columns = {header: cell for header, cell in (labels | figures).items() if any(map(cell, rows))}
    remarks = dict.fromkeys([*notes, *(f"{row.resource}: {row.remark}" for row in rows if row.remark)])
    cells = [[cell(row) for cell in columns.values()] for row in rows]
    return TextTable(TITLE, list(columns), cells, len(labels.keys() & columns), "\n".join(f"{one}." for one in remarks))


def _holder_text(holder: Holder | None) -> str:
    if holder is None or holder.share >= ONLY_HOLDER:
        return holder.flow if holder else ""
    return f"{holder.flow} ({'≈ ' if holder.is_estimate else ''}{holder.share * 100:.0f} %)"
