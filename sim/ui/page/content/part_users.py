"""Who uses a part of the system: the calls of each flow, and its share of the part's resources."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from sim.answer.tables.resources import IDLE, RUNNER_UP
from sim.core.grid import TextTable
from sim.core.numbers import format_quantity
from sim.experiment import Results
from sim.experiment.selection.activity import Activity, activities, window_lengths_s
from sim.experiment.selection.family import Family
from sim.experiment.selection.holders import MOST_RUNS, Holdings
from sim.experiment.selection.periods import Span
from sim.experiment.selection.resources import families_by_key
from sim.experiment.selection.usage import Usage
from sim.experiment.selection.use import Use
from sim.experiment.selection.variant_resources import VariantResources
from sim.ui.page.content.flow_table import short_flow_names
from sim.ui.page.content.table_data import Json, tables_json
from sim.ui.report.picture.parts import Part

MOST_FLOWS, MOST_RESOURCES = 8, 2
NEGLIGIBLE = 0.005
"""The share of a resource below which a flow is not listed."""


class PartUsers:
    """The users of the parts of a single variant, in its first runs."""

    def __init__(self, results: Results, period: Span | None = None) -> None:
        variant = results.variants[0]
        runs = [run for run in results.runs[:MOST_RUNS] if len(run.windows) and run.measured_s > 0.0]
        self._outline, self._activities = results.models[variant], activities(runs, results.models[variant])
        if period:
            overlaps_s = [_overlaps_s(run.windows.start_s, window_lengths_s(run), period) for run in runs]
            self._activities = activities(runs, self._outline, overlaps_s) if any(map(np.any, overlaps_s)) else []
        self._names = short_flow_names(results.runs[0])
        used = VariantResources(replace(results, runs=runs), variant).all_used if self._activities else []
        self._usages = [usage for usage in used if usage.family.kind != "node"]  # each service on it has a CPU too

    def tables_json(self, services: Sequence[str]) -> Json:
        """Return `Tables` of `protocol.ts` for the services that a part consists of."""
        own = (usage for usage in self._usages if _is_at(usage.family, services))
        parts: dict[Family, Usage] = {}
        for usage in own:  # a member that stands out precedes its family
            parts.setdefault(usage.family, usage)
        uses = {one.name: Holdings(Use(one.family, self._activities, one.members)) for one in parts.values()}
        ranked = sorted(uses.items(), key=lambda entry: -entry[1].utilization)
        least = max(IDLE, RUNNER_UP * ranked[0][1].utilization) if ranked else IDLE
        busiest = [(name, use) for name, use in ranked if use.utilization >= least and use.by_flow][:MOST_RESOURCES]
        holders = (_holders_grid(use, name, use.utilization, self._names) for name, use in busiest)
        tables = [*holders, *self._calls_grid(services)]
        return tables_json(tables, [] if tables else ["No request or job used it."])

    def resource_json(self, part: Part) -> Json:
        """Return `Tables` of `protocol.ts` for a machine or a link: the flows at its busiest resources."""
        gauges = {gauge for meter in part.meters for gauge in meter.resources}
        own = [
            (value, family, member)
            for family in families_by_key(self._activities).values()
            if (members := [name for name in family.members if (family.kind, name) in gauges])
            for member, value in Use.of(family, self._activities, members).member_values("utilization").items()
        ]
        tables = []
        for value, family, member in sorted(own, key=lambda entry: -entry[0])[:MOST_RESOURCES]:
            if value >= NEGLIGIBLE and (use := Holdings(Use.of(family, self._activities, [member]))).by_flow:
                tables.append(_holders_grid(use, str(family.members[member]), value, self._names))
        return tables_json(tables, [] if tables else ["Requests and jobs hardly used it."])

    def _calls_grid(self, services: Sequence[str]) -> Iterator[TextTable]:
        rates = defaultdict[str, float](float)
        for activity in self._activities:
            for flow, per_s in _call_rates(activity, services):
                rates[flow] += per_s
        ranked = sorted((item for item in rates.items() if item[1] > 0.0), key=lambda item: -item[1])
        if rows := [[self._names.get(flow, flow), format_quantity(per_s, "rate", 3)] for flow, per_s in ranked]:
            yield TextTable("Who calls it", ["flow", "calls"], rows[:MOST_FLOWS], caption=_rest_text(len(rows)))


def _is_at(family: Family, services: Sequence[str]) -> bool:
    """Return whether some services use a resource, or keep it: the hottest row of a table belongs to its store too."""
    store = family.key.owner.rpartition(" at ")[2] if family.kind == "lock" else ""
    return store in services or not set(family.services).isdisjoint(services)


def _overlaps_s(starts_s: np.ndarray, lengths_s: np.ndarray, period: Span) -> np.ndarray:
    return np.asarray(np.maximum(np.minimum(starts_s + lengths_s, period[1]) - np.maximum(starts_s, period[0]), 0.0))


def _call_rates(activity: Activity, services: Sequence[str]) -> Iterator[tuple[str, float]]:
    """Yield this run's part of each flow's attempts per second."""
    for calls in (calls for service in services for calls in activity.calls_to(service)):
        per_s = calls.attempts_per_call * activity.mean(calls.started / activity.lengths_s)
        yield from ((flow, share * per_s) for flow, share in activity.flows_of_calls(calls).items())


def _holders_grid(use: Holdings, resource: str, utilization: float, names: Mapping[str, str]) -> TextTable:
    shares = {flow: share.held / (use.held or 1.0) for flow, share in use.by_flow.items()}
    rows = [
        [names.get(flow, flow), f"{'≈ ' if use.basis_of(flow) == 'apportioned' else ''}{share * 100:.0f} %"]
        for flow, share in shares.items()
        if share >= NEGLIGIBLE
    ]
    title = f"{resource}: {utilization * 100:.0f} % mean utilization"
    return TextTable(title, ["held by", "share"], rows[:MOST_FLOWS], caption=_rest_text(len(rows)))


def _rest_text(flows: int) -> str:
    return f"and {flows - MOST_FLOWS:,} more" if flows > MOST_FLOWS else ""
