"""The table of resources: every saturated one and the busiest others, ranked."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from sim.answer._tables.demand import TOLERANCE, Demands
from sim.answer._tables.holders import Holder, main_holder, mean_wait_s
from sim.answer._tables.instances import odd_instances
from sim.answer._tables.over_time import LOAD_FACTOR, MOST_SIDE_BY_SIDE
from sim.answer._tables.phases import Timeline
from sim.answer._tables.series import Phase, share_text, time_text, utilization_text
from sim.answer._tables.usage import BUSY, SATURATED, Usage
from sim.answer._tables.variant import VariantSeries
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, ROUNDING
from sim.experiment import Results
from sim.experiment.bottleneck import stations
from sim.experiment.bottleneck.consumers import consumer_station

if TYPE_CHECKING:
    from sim.scenario.analysis._demands import Demand

TITLE = "Resources"
DEMAND, DEMAND_WITHOUT_FAULTS = "calculated\ndemand", "calculated demand\nwithout faults"
MOST_UNSATURATED = 4
"""The most rows of one variant for resources that are neither saturated nor in too much demand."""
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
    """The mean time per run for which it was saturated; nan if only its mean utilization is known."""
    wait_s: float = math.nan
    demand: Demand | None = None
    holder: Holder | None = None
    call_share: float = math.nan
    remark: str = ""
    member_demands: Sequence[float] = ()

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


class _Candidate(NamedTuple):
    usage: Usage
    utilization: float
    saturated_s: float
    demand: Demand | None

    @property
    def excessive_demand(self) -> float:
        """The demand if it is above 100 %, and otherwise 0. Closed-loop users demand exactly 100 %, up to rounding."""
        return self.demand.mean if self.demand and self.demand.mean > 1.0 + ROUNDING else 0.0

    @property
    def is_overloaded(self) -> bool:
        return self.saturated_s > 0.0 or self.excessive_demand > 0.0

    @property
    def rank(self) -> tuple[bool, bool, float, bool]:
        """Among saturated resources, the one with the highest demand saturates first as the load grows."""
        load = round(max(self.utilization, self.excessive_demand), 2)
        has_queue = self.usage.mean("waiting") > IDLE
        return not self.is_overloaded, self.usage.only_flushes, -load, not has_queue


def resource_rows(variant: VariantSeries, phases: Sequence[Phase], variants: int) -> list[ResourceRow]:
    """Return the rows of one variant, in a table of so many variants."""
    usages, outlook = variant.usages(phases), variant.results.outlook(variant.name)
    demands = Demands(outlook._demands if outlook else (), variant.outline, usages)
    candidates = [
        _Candidate(
            one, one.utilization.extremes([one.windows.whole])[0], one.saturated_s(phases), demands.confirmed(one)
        )
        for one in usages
    ]
    chosen = _choose(sorted(candidates, key=lambda candidate: candidate.rank), phases, variants)
    rows = {one.usage: _row(variant, one, phases, demands) for one in chosen}
    rows = _with_each_core_wait_once(rows)
    hot = {usage: own for usage in usages if (own := _busiest_consumer(variant, usage, demands))}
    found = [row._replace(demand=None) if usage in hot else row for usage, row in rows.items()]
    for row in hot.values():
        found.insert(sum(other.saturated_s > 0.0 or other.utilization > row.utilization for other in found), row)
    return found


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


def rows_from_totals(results: Results, variant: str) -> list[ResourceRow]:
    """Return the busiest resources of runs that have no time window after their warm-up."""
    ranked = stations(results, variant, whole_run=True)
    shown = [*ranked[:1], *(station for station in ranked[1:] if station.busy >= BUSY)]
    return [ResourceRow(variant, station.what, station.busy, math.nan) for station in shown]


def _choose(ranked: Sequence[_Candidate], phases: Sequence[Phase], variants: int) -> list[_Candidate]:
    overloaded = [one for one in ranked if one.is_overloaded]
    used = [one for one in ranked if one.utilization >= (BUSY if one.usage.only_flushes else IDLE)]
    if variants > MOST_SIDE_BY_SIDE:
        return overloaded or used[:1]
    others = [one for one in ranked if not one.is_overloaded and not one.usage.only_flushes]
    least = max(RUNNER_UP * max((one.utilization for one in ranked), default=0.0), LIGHT) if variants == 1 else BUSY
    notable = [
        one
        for one in others
        if one.utilization >= least
        or (one.usage.differs and one.utilization >= LIGHT)
        or (one.utilization >= IDLE and one.usage.mean("waiting") >= len(one.usage.members[0]))
        or one.usage.utilization.extremes(one.usage.windows.lasting(phases))[1] >= BUSY
        or (one.demand and one.demand.peak >= BUSY)
    ]
    families = {one.usage.family for one in (*overloaded, *used[:1], *notable[:MOST_UNSATURATED])}
    return [one for one in ranked if one.usage.family in families and not _is_idle_standby(one)]


def _is_idle_standby(candidate: _Candidate) -> bool:
    usage = candidate.usage
    standbys = {name for one in usage.family.services for name in usage.windows.outline.service(one).secondaries}
    return candidate.utilization < IDLE and not candidate.is_overloaded and standbys.issuperset(usage.members[0])


def _row(variant: VariantSeries, candidate: _Candidate, phases: Sequence[Phase], demands: Demands) -> ResourceRow:
    usage, _, saturated_s, demand = candidate
    names = {str(one.flow): one.name for one in variant.flows}
    holder = main_holder(usage, usage.saturated_windows(phases), demand, names)
    figures = usage.mean("utilization"), saturated_s, mean_wait_s(usage, demand)
    each = [one.mean for one in demands.of_members(usage)]
    return ResourceRow(variant.name, usage.name, *figures, demand, holder, usage.call_share, _remark(usage), each)


def _remark(usage: Usage) -> str:
    if usage.family.is_computed:
        return "its utilization is calculated from the measured calls"
    if usage.only_flushes:
        return "it only flushes a log, and each flush commits all waiting writes"
    return "the utilization is that of the busiest lock at each time" if usage.is_busiest_lock else ""


def _busiest_consumer(variant: VariantSeries, usage: Usage, demands: Demands) -> ResourceRow | None:
    """Return the consumer of a hot partition. The idle consumers cannot help it, so their mean hides it.

    Runs count the messages of partitions only in total, so a selected period has no such row.
    """
    if usage.family.kind != "queue" or not usage.windows.whole.span or usage.mean("utilization") >= SATURATED:
        return None
    station = consumer_station(variant.runs, variant.outline, usage.family.key.owner, math.nan)
    if not station.skew or station.busy < LIGHT:
        return None
    agreeing = (one for one in demands.of_members(usage) if abs(min(one.mean, 1.0) - station.busy) <= TOLERANCE)
    remark = f"{station.skew}, from which its utilization is calculated"
    return ResourceRow(variant.name, station.what, station.busy, math.nan, demand=next(agreeing, None), remark=remark)


def instance_notes(
    variant: VariantSeries, timeline: Timeline, phases: Sequence[Phase], rows: Sequence[ResourceRow]
) -> list[str]:
    """Return a sentence for each instance that differs from its peers in a way that the rows do not show."""
    shown = {row.resource for row in rows if row.variant == variant.name}
    with_row = {one.members[0][0] for one in variant.usages(phases) if one.name in shown and not one.members[0][1:]}
    notes = []
    for odd in odd_instances(variant.windows, phases):
        if odd.name not in with_row:
            when = (
                timeline.span_text(odd.phase.span) if odd.phase.span else f"{odd.phase.label}: {timeline.description}"
            )
            share = odd.share_text if odd.phase is variant.windows.whole else f"{odd.share_text} ({when})"
            notes.append("; ".join(filter(None, [f"{odd.name} {share}", odd.outcome_text])))
    return notes[:MOST_ODD_INSTANCES]


def resources_grid(
    rows: Sequence[ResourceRow], notes: Sequence[str], *, has_variants: bool, has_faults: bool
) -> TextTable | None:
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
        DEMAND_WITHOUT_FAULTS if has_faults else DEMAND: _demand_text,
    }
    columns = {header: cell for header, cell in (labels | figures).items() if any(map(cell, rows))}
    remarks = dict.fromkeys([*notes, *(f"{row.resource}: {row.remark}" for row in rows if row.remark)])
    cells = [[cell(row) for cell in columns.values()] for row in rows]
    return TextTable(TITLE, list(columns), cells, len(labels.keys() & columns), "\n".join(f"{one}." for one in remarks))


def _holder_text(holder: Holder | None) -> str:
    if holder is None or holder.share >= ONLY_HOLDER:
        return holder.flow if holder else ""
    return f"{holder.flow} ({'≈ ' if holder.is_estimate else ''}{holder.share * 100:.0f} %)"


def _demand_text(row: ResourceRow) -> str:
    if (demand := row.demand) is None:
        return ""
    if demand.peak > LOAD_FACTOR * demand.mean:
        return f"{utilization_text(demand.mean)}, peak {utilization_text(demand.peak)}"
    if row.member_demands and (most := max(row.member_demands)) - (least := min(row.member_demands)) > TOLERANCE:
        return f"{least * 100:.0f}–{utilization_text(most)}"
    return utilization_text(demand.mean)
