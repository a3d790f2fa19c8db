"""Describe the system of one variant."""

from __future__ import annotations

from sim.model import Model
from sim.scenario._sections.document import ScenarioForm
from sim.scenario.analysis._system.context import Variant
from sim.scenario.analysis._system.crossings import describe_crossings
from sim.scenario.analysis._system.limits import describe_calls, describe_queues
from sim.scenario.analysis._system.parts import describe_parts, describe_users, unplaced_round_trip_s, zones_by_region
from sim.scenario.analysis._system.probes import describe_probes
from sim.scenario.analysis._system.scopes import describe_caches, describe_locks
from sim.scenario.analysis._system_summary import SystemSummary
from sim.scenario.analysis.operational import OperationalAnalysis


def describe_system(model: Model, form: ScenarioForm, analysis: OperationalAnalysis) -> SystemSummary:
    variant = Variant(model, form, analysis)
    return SystemSummary(
        parts=tuple(describe_parts(variant)),
        users=tuple(describe_users(variant)),
        regions=zones_by_region(variant),
        unplaced_round_trip_s=unplaced_round_trip_s(variant),
        crossings=tuple(describe_crossings(variant)),
        locks=tuple(describe_locks(variant)),
        caches=tuple(describe_caches(variant)),
        calls=tuple(describe_calls(variant)),
        queues=tuple(describe_queues(variant)),
        probes=tuple(describe_probes(variant)),
    )
