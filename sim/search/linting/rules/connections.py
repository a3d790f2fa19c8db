"""Lint rule: pools that exceed a server's connection limit, and the other hazards in `sim.engine.observed.hazards`."""

from collections.abc import Iterator

from sim.core.units import ascii_duration
from sim.engine.observed.hazards import ConnectionHazard
from sim.model import Tcp
from sim.scenario.analysis.connections import connection_hazards
from sim.search.disturbances import Disturbance
from sim.search.linting.figures import RARE_FAILURES
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.trials import (
    LENGTH_S,
    baseline_changes,
    disturbance_trial,
    scenario_events_trial,
    unmodified_scenario_trial,
)
from sim.search.system import LintedCall, LintedSystem

Pools = list[tuple[LintedCall, Tcp]]
Plan = tuple[str, tuple[LintTrial, ...], LintFix]
"""The explanation, the stress tests and the proposed fix for one risky connection setting."""


@rule
def connections(system: LintedSystem) -> Iterator[LintSuspicion]:
    for hazard in connection_hazards(system.model):
        edges = [edge for edge in system.calls_to[hazard.service] if edge.caller in hazard.clients]
        pools = [(edge, edge.policy.transport) for edge in edges if isinstance(edge.policy.transport, Tcp)]
        if pools and hazard.kind in PLANS:
            why, trials, cure = PLANS[hazard.kind](system, hazard, pools)
            place, title = system.call_policy_location(edges[0], "transport"), hazard.fact.partition(";")[0]
            yield LintSuspicion(
                hazard.service, title, why, place, trials, (cure,), system.dependent_request_share(hazard.service)
            )


def _transport_changes(system: LintedSystem, edge: LintedCall, **values: object) -> dict[str, str]:
    """Return overrides that change a call's transport settings at the key that defines them."""
    keys = [key for key in system.defining_keys(edge, "transport") if system.value_in_file(key) is not None]
    return {
        key: value
        for source in keys or ["network.transport"]
        for key, value in system.component_overrides(source, **values).items()
    }


def _connection_limit_plan(system: LintedSystem, hazard: ConnectionHazard, pools: Pools) -> Plan:
    rules = system.services[hazard.service].accepting
    part = min(filter(None, (rules.max_connections, rules.sessions))) / hazard.connections
    full, smaller = dict(baseline_changes(system)), dict[str, str]()
    for edge, tcp in pools:
        most = tcp.max_connections or 1
        fits = max(int(most * part), 1)
        full |= _transport_changes(system, edge, min_connections=most)
        smaller |= _transport_changes(system, edge, min_connections=fits, max_connections=fits)
        if not edge.is_source and system.form.services[edge.caller].autoscale is not None:
            full[f"services.{edge.caller}.instances"] = str(system.services[edge.caller].most)
    trial = LintTrial("all clients run and have filled their connection pools, as after a peak", full, Urgency.BUSY)
    why = "Idle connections count too. A client that connects late gets no connection."
    return why, (unmodified_scenario_trial(system), trial), LintFix(f"pools of {fits}", smaller)


def _idle_close_plan(system: LintedSystem, hazard: ConnectionHazard, pools: Pools) -> Plan:
    longer = ascii_duration(max(tcp.idle_timeout_s for _, tcp in pools) + 5.0)
    cure = LintFix(f"a keep_alive of {longer}", {f"services.{hazard.service}.keep_alive": longer})
    return "The client should close idle connections first.", (unmodified_scenario_trial(system, RARE_FAILURES),), cure


def _few_connections_plan(system: LintedSystem, hazard: ConnectionHazard, pools: Pools) -> Plan:
    cure = LintFix(
        "a server for each request", system.call_policy_overrides([edge for edge, _ in pools], "balance_by", "request")
    )
    return f"More instances of {hazard.service} do not help.", (unmodified_scenario_trial(system),), cure


def _dead_host_plan(system: LintedSystem, hazard: ConnectionHazard, pools: Pools) -> Plan:
    host = system.services[hazard.service].instances[0].node
    crash = Disturbance("node_crash", host, 4.0 * LENGTH_S)
    trial = disturbance_trial(system, crash, Urgency.TROUBLE, f"{host} dies", 2.0 * LENGTH_S)
    pings = {key: value for edge, _ in pools for key, value in _transport_changes(system, edge, ping="15s").items()}
    return (
        "That takes a quarter of an hour.",
        (*scenario_events_trial(system), trial),
        LintFix("a ping every 15 s", pings),
    )


PLANS = {
    "too_many": _connection_limit_plan,
    "closed_idle": _idle_close_plan,
    "few": _few_connections_plan,
    "dead_end": _dead_host_plan,
}
