"""Size a system for the loss of a zone, without rewarding designs that happen to avoid that zone.

Two instances in three zones may both lie outside the zone that a fault names, while three instances always have one
there. Fewer instances would then pass where more fail, and the winner would not survive the loss of another zone.
"""

from dataclasses import replace

from sim.core.numbers import format_configured_duration
from sim.engine.observed.outline import Outline
from sim.scenario import Scenario


def with_worst_case_placement(scenario: Scenario, variant: str) -> tuple[Scenario, tuple[str, ...]]:
    """Return the scenario in which the one zone that its faults name has the most instances of every service, and a
    sentence that says so. A scenario that names no zone or several, or sets `first_zone` itself, stays as it is."""
    zones = {fault.target for fault in scenario.resolve(variant).faults if fault.target_kind == "zone"}
    if len(zones) != 1:
        return scenario, ()
    (zone,), form = zones, scenario.forms[variant]
    used = {pool for service in form.services.values() for pool in service.nodes or ()}
    changes = {
        f"nodes.{name}.first_zone": zone
        for name, pool in form.nodes.items()
        if name in used and zone in pool.zones and len(set(pool.zones)) > 1 and pool.first_zone is None
    }
    if not changes:
        return scenario, ()
    note = (
        f"Every service has its largest share of instances in zone {zone} "
        f"({', '.join(f'{key}={zone}' for key in changes)}), so that no design passes by avoiding that zone. "
        "Stores and registries are not placed in this way; dsim break tries the other zones"
    )
    return replace(scenario.changed(changes, [variant]), variants=scenario.variants), (note,)


def detection_time_notes(outline: Outline) -> tuple[str, ...]:
    """Return a hint for a search without a winner, if its scenario has a fault that takes instances down."""
    fault = next((fault for fault in outline.faults if fault.takes_down and not fault.at_random), None)
    if fault is None:
        return ()
    return (
        f"The claim counts all requests from {format_configured_duration(outline.run.warmup_s)} on. More capacity does "
        f"not save those that fail until the fault “{fault.cause}” is detected; to size for the time after the "
        "failover, let the fault begin early in a longer run.warmup",
    )
