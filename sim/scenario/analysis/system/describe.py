"""Describe the system of one variant."""

import math
from collections.abc import Iterator

from sim.model import Model
from sim.scenario.analysis.operational import OperationalAnalysis
from sim.scenario.analysis.system.context import Variant
from sim.scenario.analysis.system.crossings import describe_crossings
from sim.scenario.analysis.system.limits import describe_calls, describe_queues
from sim.scenario.analysis.system.parts import describe_parts, describe_users, unplaced_round_trip_s, zones_by_region
from sim.scenario.analysis.system.probes import describe_probes
from sim.scenario.analysis.system.scopes import describe_caches, describe_locks
from sim.scenario.analysis.system_summary import SystemSummary
from sim.scenario.analysis.timers import Timers, timers_text
from sim.scenario.sections.document import ScenarioForm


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
        default_timers=dict(_default_timers(Timers(form, model))),
    )


def _default_timers(timers: Timers) -> Iterator[tuple[str, str]]:
    for name, system in timers.systems.items():
        unused = () if system.registered else system.of_discovery
        named = {key for keys in system._product_defaults.values() for key in keys} | system._constants().keys()
        named |= {key for key, rule in system.parameters.items() if rule.tuning}
        own = (timer for key, timer in timers.of(name).items() if key in named and key not in unused)
        if durations := [timer for timer in own if 0.0 < timer.duration_s < math.inf and not timer.is_written]:
            yield name, timers_text(durations)
