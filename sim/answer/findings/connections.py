"""Report risky connection settings, such as pools that exceed a server's limit, and whether each did harm in the
runs. One that did is stated as what was counted; its prediction and its advice are a note of `dsim lint`."""

__lazy_modules__ = ["sim.accounting.phrases"]

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from sim.accounting.phrases import counted, names
from sim.engine.observed.hazards import AT_THE_START, ConnectionHazard
from sim.engine.observed.journal import MOST_OPEN
from sim.engine.observed.outline import Outline, ServiceOutline
from sim.engine.observed.run import CALLS, Run

RARE = "This race did not occur in these runs"
UNEVEN = 1.4
"""A server counts as unevenly loaded if it gets this multiple of the requests that the busiest server would get with
evenly spread connections."""


class ObservedHazard(NamedTuple):
    sentence: str
    occurred: bool


def connection_hazards(outline: Outline, runs: Sequence[Run]) -> Iterator[ObservedHazard]:
    services = {service.name: service for service in outline.services}
    for hazard in outline.hazards:
        service = services[hazard.service]
        if hazard.kind == "too_many":
            yield _connection_limit_hazard(hazard, service, runs)
        elif hazard.kind == "closed_idle":
            if count := _failed_attempts(hazard, runs, "closed_idle"):
                yield _counted(hazard, runs, count, f"met an idle connection that {hazard.service} was closing")
            else:
                yield ObservedHazard(f"{hazard.fact}. {RARE}. {hazard.cure}", False)
        elif hazard.kind == "few":
            yield ObservedHazard(f"{hazard.fact}; {hazard.cure}", False)
        elif hazard.kind == "uneven" and (count := sum(_has_uneven_load(hazard, service, run) for run in runs)):
            text = f"In {count} of {len(runs)} runs, one instance of {hazard.service} got far more than its share"
            yield ObservedHazard(f"{text} of the requests", True)


def _counted(hazard: ConnectionHazard, runs: Sequence[Run], attempts: int, outcome: str) -> ObservedHazard:
    text = f"{counted(attempts, 'attempt')} from {names(hazard.clients)} {outcome}"
    return ObservedHazard(f"{text} (total of {len(runs)} runs)" if len(runs) > 1 else text, True)


def _failed_attempts(hazard: ConnectionHazard, runs: Sequence[Run], *causes: str) -> int:
    """Return how many attempts from the clients named in `hazard` to its service failed for one of `causes`."""
    return sum(
        scope.causes.get(cause, 0)
        for run in runs
        for scope in run.scopes
        if scope.kind in CALLS and scope.call.to.service == hazard.service
        if scope.call.caller.client in hazard.clients
        for cause in causes
    )


def _connection_limit_hazard(hazard: ConnectionHazard, service: ServiceOutline, runs: Sequence[Run]) -> ObservedHazard:
    if count := _failed_attempts(hazard, runs, "too_many", "no_session"):
        return _counted(hazard, runs, count, f"found all connections of {hazard.service} taken")
    servers = set(service.all_instances)
    most = max((line.number for run in runs for line in run.logged(MOST_OPEN) if line.subject in servers), default=0)
    observation = f"At most {most:,} connections were open in these runs"
    if hazard.opens_on_demand:
        observation += f". {AT_THE_START}"
    return ObservedHazard(f"{hazard.fact}. {observation}. {hazard.cure}", False)


def _has_uneven_load(hazard: ConnectionHazard, service: ServiceOutline, run: Run) -> bool:
    """Return whether one instance got far more than its share of requests; False if the set of instances changes."""
    if service.has_changing_instances or run.faults:
        return False
    got = [run.scope("instance", place.name).total.offered for place in service.instances]
    even = math.ceil(hazard.connections / len(got)) / hazard.connections
    return max(got) > UNEVEN * even * sum(got) + 3.0 * math.sqrt(sum(got))
