"""Resolve `failures` and `chaos` into injected faults with their times and targets."""

import math
from collections.abc import Sequence
from dataclasses import replace

from sim.core.units import format_duration
from sim.model import ChaosDraw, Fault, Network, Once, Recorded, Recurring, Renewal, RunPlan, Service, Source, Tcp, When
from sim.model.forms import MistakeError, MistakesError, inside
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import Placement
from sim.scenario.infrastructure.sites import Sites
from sim.scenario.infrastructure.vertices import GraphSites
from sim.scenario.resolution.custom_code import any_custom
from sim.scenario.resolution.plan import counts_later_work
from sim.scenario.resolution.registries import RegistryAdditions
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.topologies import VertexLocation
from sim.scenario.variants.shards import group_of
from sim.systems.failures import FaultForm
from sim.systems.failures.chaos import NO_TARGET, ChaosForm, GeneratedFault
from sim.systems.failures.clock_jump import ClockJump
from sim.systems.failures.common_cause import Together
from sim.systems.failures.form import RandomFaultForm, ResolvedFault, TargetsForm
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.overlaps import DowntimeSchedule, faults_hidden_by_overlap
from sim.systems.failures.system import FaultTargetIndex
from sim.systems.registries import REGISTRIES

MAX_EPISODES = 100_000
"""Maximum number of times that one random fault may occur in a run."""
CHAOS_INPUT_SECTIONS = (("nodes",), ("services",), ("traffic",), ("network",), ("failures",))
"""The sections that determine which faults `chaos` draws."""


def fault_targets(
    form: ScenarioForm,
    placement: Placement,
    services: Sequence[Service],
    sources: Sequence[Source],
    network: Network,
    added: RegistryAdditions,
) -> FaultTargetIndex:
    """Return the description of the system from which faults select their targets."""
    made = list(iter_calls_with_policies(services, sources))
    internal = [(caller, callee) for (section, caller), (callee, _), _ in made if section == "services"]
    calls = dict.fromkeys([*internal, *added.talks])
    dialled = {callee for _, (callee, _), policy in made if isinstance(policy.transport, Tcp)}
    client_groups = [group for source in sources for group in source.client_groups]
    clients_in = {
        group.name: _client_location(group.from_site or group.site, group.region, placement.sites)
        for group in client_groups
        if group.site and group.site != network.outside_site
    }
    world = placement.nodes, placement.pools, placement.instances
    dialled |= added.looked_up
    return FaultTargetIndex(
        *(*world, services, sources, network, calls, clients_in, dialled, added.clusters),
        registry_kinds=frozenset(REGISTRIES),
        group_of={service.name: group_of(form.given, service.name) for service in services},
        wall_clocks=added.wall_clocks,
    )


def _client_location(site: str, region_of_clients: str, sites: Sites) -> dict[str, str | None]:
    """Return the zone, rack, region and vertex of a client group."""
    if region_of_clients:
        return {"region": region_of_clients}
    if not isinstance(sites, GraphSites):
        return {"zone": site, "region": sites.region_of.get(site)}
    spot = sites.topology.vertices.get(site, VertexLocation())
    region = None if spot.zone is None else sites.region_of.get(spot.zone)
    return {"zone": spot.zone, "rack": spot.rack, "region": region, "vertex": site}


def resolve_faults(
    form: ScenarioForm, run: RunPlan, system: FaultTargetIndex, findings: Findings
) -> tuple[tuple[Fault, ...], ChaosDraw | None]:
    """Return one fault per target, followed by those that `chaos` drew, and the record of that draw.

    If an entry has several targets, each fault has its target in its name.
    """
    found = {name: _resolve_failure(failure, name, run, system, findings) for name, failure in form.failures.items()}
    idle = faults_hidden_by_overlap([strike.fault for strikes in found.values() for strike in strikes], system.node_of)
    at = f"the run ends at {format_duration(run.duration_s)}; write an earlier time, or a longer run"
    effective: list[Fault] = []
    end_s = math.inf if counts_later_work(form) else run.duration_s
    for name, strikes in found.items():
        reasons = {s.fault.name: at if _starts_after(s.fault, end_s) else idle.get(s.fault.name, "") for s in strikes}
        for strike in strikes:
            if reason := reasons[strike.fault.name]:
                part = "" if all(reasons.values()) else strike.fault.target
                findings.record_setting_effect(form, ("failures", name), False, reason, part=part)
            elif strike.is_felt:
                effective.append(strike.fault)
    declared = tuple(effective)
    if form.chaos is None:
        return declared, None
    seed = run.seed if form.chaos.seed is None else form.chaos.seed
    drawn = _draw_chaos(form, form.chaos, seed, run, system, declared, findings)
    more = tuple(strike.fault for one in drawn for strike in one.strikes)
    return (*declared, *more), ChaosDraw(seed, tuple((one.name, to_inline_yaml(one.entry)) for one in drawn))


def _draw_chaos(
    form: ScenarioForm,
    chaos: ChaosForm,
    seed: int,
    run: RunPlan,
    system: FaultTargetIndex,
    declared: Sequence[Fault],
    findings: Findings,
) -> list[GeneratedFault]:
    dead = DowntimeSchedule(system.node_of)
    for fault in declared:
        dead.add(fault)
    if not findings.can_judge(*CHAOS_INPUT_SECTIONS):
        return []
    try:
        drawn = chaos.draw(seed, run.duration_s, system, dead)
    except (MistakeError, MistakesError) as error:
        findings.add_error(chaos, error)
        return []
    for kind in () if chaos.mix.name else chaos.kinds_without_targets(seed, system):
        findings.record_setting_effect(chaos, ("mix", kind), False, NO_TARGET.format(kind))
    twice = next((one.name for one in drawn if one.name in form.failures), None)
    if twice is not None:
        text = f"generates a fault called {twice}, but failures already uses that name; remove chaos, or rename it"
        findings.add(form, ("chaos",), text)
    text = f"no fault is generated in {format_duration(run.duration_s)}; shorten every:, or remove it"
    findings.record_setting_effect(form, ("chaos",), bool(drawn), text)
    return drawn


def _resolve_failure(
    failure: FaultForm, name: str, run: RunPlan, system: FaultTargetIndex, findings: Findings
) -> list[ResolvedFault]:
    """Resolve one entry of `failures` to its targets, and validate it against the run."""
    _check_episodes(failure, run, findings)
    try:
        strikes = _with_repetition(failure, _with_recorded_outages(failure, failure.strikes(name, system)))
    except (MistakeError, MistakesError) as error:
        if findings.can_judge(*failure.needs):
            findings.add_error(failure, error)
        return []
    _check_recorded_episodes(failure, strikes, run, findings)
    if isinstance(failure, TargetsForm) and failure.common_cause is not None:
        is_shared = any(isinstance(strike.fault, Together) for strike in strikes)
        text = f"there is only one target; write {failure.kind}: as a list, or remove it"
        findings.record_setting_effect(failure, ("common_cause",), is_shared, text)
    for strike in strikes:
        is_open = strike.fault.touches_network or isinstance(strike.fault, ClockJump) or any_custom([strike.fault])
        record = findings.record_visible_effect if is_open and strike.is_felt else findings.record_setting_effect
        record(failure, strike.where, not strike.idle, strike.idle)
    return strikes


def _with_recorded_outages(failure: FaultForm, strikes: list[ResolvedFault]) -> list[ResolvedFault]:
    """Give each target its own outages, if the entry has a file of them. Raises MistakesError."""
    if not isinstance(failure, RandomFaultForm) or failure.outages is None or not strikes:
        return strikes
    with inside("outages"):
        schedules = failure.outages.schedules([strike.fault.target for strike in strikes])
    return [
        strike._replace(fault=_with_schedule(strike.fault, when))
        for strike, when in zip(strikes, schedules, strict=True)
    ]


def _with_repetition(failure: FaultForm, strikes: list[ResolvedFault]) -> list[ResolvedFault]:
    """Let the faults of an entry with `repeat` recur. Raises MistakesError unless each ends before the next round."""
    if failure.repeat is None or failure.at is None:
        return strikes
    repeated = []
    for strike in strikes:
        when = strike.fault.when
        assert isinstance(when, Once)
        with inside("repeat"):
            if when.for_s is None and not strike.fault._ends_by_itself:
                raise MistakeError("got repeat without for; a fault must end before it recurs; write e.g. for: 10min")
            if (length_s := when.at_s + (when.for_s or 0.0) - failure.at) >= failure.repeat:
                given, length = format_duration(failure.repeat), format_duration(length_s)
                raise MistakeError(f"got {given}; must be longer than the fault, which takes at least {length}")
        recurring = Recurring(when.at_s, when.for_s, repeat_s=failure.repeat)
        repeated.append(strike._replace(fault=_with_schedule(strike.fault, recurring)))
    return repeated


def _with_schedule(fault: Fault, when: When) -> Fault:
    if isinstance(fault, AtLeader) and fault.part is not None:
        return replace(fault, when=when, part=replace(fault.part, when=when))
    return replace(fault, when=when)


def _starts_after(fault: Fault, time_s: float) -> bool:
    return isinstance(fault.when, Once) and fault.when.at_s >= time_s


def _check_episodes(failure: FaultForm, run: RunPlan, findings: Findings) -> None:
    when = failure.when
    if failure.repeat is not None:
        _limit_episodes(failure, "repeat", run.duration_s / failure.repeat, run, findings)
    if isinstance(when, Renewal):
        _limit_episodes(failure, "mtbf", run.duration_s / (when.mtbf.mean() + when.mttr.mean()), run, findings)


def _check_recorded_episodes(
    failure: FaultForm, strikes: Sequence[ResolvedFault], run: RunPlan, findings: Findings
) -> None:
    schedules = [strike.fault.when for strike in strikes]
    rates_per_s = [len(when.spans_s) / when.length_s for when in schedules if isinstance(when, Recorded)]
    _limit_episodes(failure, "outages", run.duration_s * max(rates_per_s, default=0.0), run, findings)


def _limit_episodes(failure: FaultForm, key: str, episodes: float, run: RunPlan, findings: Findings) -> None:
    if episodes > MAX_EPISODES:
        text = f"makes about {episodes:,.0f} episodes in a run of {format_duration(run.duration_s)}"
        findings.add(failure, (key,), f"{text}; must make at most {MAX_EPISODES:,}", ("run", "duration"))
