"""Pools that hold more connections than a server takes, and the other hazards of `sim.engine.observed.hazards`."""

from __future__ import annotations

from collections.abc import Iterator

from sim.answer.linting.figures import RARE_FAILURES
from sim.answer.linting.rule import Cure, Suspicion, Trial, When, rule
from sim.answer.linting.system import Edge, System
from sim.answer.linting.trials import LENGTH_S, as_written, calm, fault, its_story
from sim.core.units import ascii_duration
from sim.engine.observed.hazards import Hazard
from sim.model import Tcp
from sim.scenario.analysis.connections import hazards

Pools = list[tuple[Edge, Tcp]]
Plan = tuple[str, tuple[Trial, ...], Cure]
"""Why it hurts, the trials, and the cure."""


@rule
def connections(system: System) -> Iterator[Suspicion]:
    for hazard in hazards(system.model):
        edges = [edge for edge in system.calls_to[hazard.service] if edge.caller in hazard.clients]
        pools = [(edge, edge.policy.transport) for edge in edges if isinstance(edge.policy.transport, Tcp)]
        if pools and hazard.kind in PLANS:
            why, trials, cure = PLANS[hazard.kind](system, hazard, pools)
            place, title = system.line_of(edges[0], "transport"), hazard.fact.partition(";")[0]
            yield Suspicion(hazard.service, title, why, place, trials, (cure,), system.share(hazard.service))


def _transport(system: System, edge: Edge, **values: object) -> dict[str, str]:
    """Changes of the transport of a call, where it is written."""
    keys = [key for key in system.givers(edge, "transport") if system.written(key) is not None]
    return {key: value for of in keys or ["network.transport"] for key, value in system.within(of, **values).items()}


def _too_many(system: System, hazard: Hazard, pools: Pools) -> Plan:
    rules = system.services[hazard.service].accepting
    part = min(filter(None, (rules.max_connections, rules.sessions))) / hazard.connections
    full, smaller = dict(calm(system)), dict[str, str]()
    for edge, tcp in pools:
        most = tcp.max_connections or 1
        fits = max(int(most * part), 1)
        full |= _transport(system, edge, min_connections=most)
        smaller |= _transport(system, edge, min_connections=fits, max_connections=fits)
        if not edge.is_source and system.form.services[edge.caller].autoscale is not None:
            full[f"services.{edge.caller}.instances"] = str(system.services[edge.caller].most)
    trial = Trial("all clients run and have filled their pools, as after a peak", full, When.BUSY)
    why = "Idle connections count too. A client that comes late gets none."
    return why, (as_written(system), trial), Cure(f"pools of {fits}", smaller)


def _closed_idle(system: System, hazard: Hazard, pools: Pools) -> Plan:
    longer = ascii_duration(max(tcp.idle_timeout_s for _, tcp in pools) + 5.0)
    cure = Cure(f"a keep_alive of {longer}", {f"services.{hazard.service}.keep_alive": longer})
    return "The client should be the one that closes.", (as_written(system, RARE_FAILURES),), cure


def _few(system: System, hazard: Hazard, pools: Pools) -> Plan:
    cure = Cure("a server for each request", system.setting([edge for edge, _ in pools], "balance_by", "request"))
    return f"More instances of {hazard.service} do not help.", (as_written(system),), cure


def _dead_end(system: System, hazard: Hazard, pools: Pools) -> Plan:
    host = system.services[hazard.service].instances[0].node
    trial = Trial(
        f"{host} dies", fault(system, f"crash: {{node: {host}}}", 4.0 * LENGTH_S, 2.0 * LENGTH_S), When.TROUBLE
    )
    pings = {key: value for edge, _ in pools for key, value in _transport(system, edge, ping="15s").items()}
    return "That takes a quarter of an hour.", (*its_story(system), trial), Cure("a ping every 15 s", pings)


PLANS = {"too_many": _too_many, "closed_idle": _closed_idle, "few": _few, "dead_end": _dead_end}
