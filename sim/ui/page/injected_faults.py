"""Faults by hand: what a click on an instance, a machine, a zone or a call does, as entries of `failures`.

A state of the page is `{"variant": …, "set": {key: value}, "acts": [{"do", "target", "at_s", "for_s"}]}`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.names import Call
from sim.core.units import format_duration
from sim.model import Model, Source
from sim.model.forms import unknown
from sim.model.forms.named_files import only_files
from sim.model.forms.scalar import written
from sim.scenario import Scenario
from sim.scenario.analysis.words import several
from sim.scenario.patch import OPTION
from sim.systems.failures.targets import MOST_GROUPS
from sim.ui.page.labels import AS_IT_IS, label_of

MACHINE = {"crash": "dies", "pause": "stalls", "slow": "slows down"}
ZONE = {**MACHINE, "cut": "is cut off"}
CALL = {"cut": "is cut", "delay": "is slow"}
INSTANCE = "instance "
"""Before the name of a target that is an instance, since a machine may have the same name."""
SLOW = 0.2
"""Of its speed: what is left of a machine that slows down."""
DELAY = "100ms"
"""Added to each message of a call that is slow."""
State = Mapping[str, Any]
Entry = dict[str, Any]
"""What `failures` has under a name, but for the time."""


def acts(scenario: Scenario, variant: str) -> dict[str, list[dict[str, str]]]:
    """What may be done to a machine, a zone and a call of a variant."""
    model = scenario.resolve(variant)
    zones = len({node.zone for node in model.nodes})
    offered = {"machine": MACHINE, "zone": ZONE if zones > 1 else MACHINE, "call": CALL}
    return {what: [{"do": do, "label": label} for do, label in ways.items()] for what, ways in offered.items()}


def changed(scenario: Scenario, state: State) -> Scenario:
    """The scenario of a state: its variant alone, with everything that was changed.

    Raises: DsimError with the sentence to show.
    """
    try:
        settled, _ = _settled(scenario, state)
        faults = _faults(settled, state)
        return settled.changed(faults, [state["variant"]]) if faults else settled
    except ScenarioErrors as error:
        raise DsimError("\n".join(map(_plain, error.messages))) from None


def overrides(scenario: Scenario, state: State) -> dict[str, str]:
    """All that was changed, as `--set` takes it. Raises: DsimError."""
    settled, changes = _settled(scenario, state)
    return {**changes, **_faults(settled, state)}


def _settled(scenario: Scenario, state: State) -> tuple[Scenario, dict[str, str]]:
    """With the knobs as they stand, before any fault. Keys that only other variants know are left out: a reader may
    change the variant after the knobs."""
    variant = state["variant"]
    scenario.resolve(variant)
    given = {key: value for key, value in state.get("set", {}).items() if value != AS_IT_IS}
    if not given:
        return scenario if list(scenario.models) == [variant] else scenario.changed({}, [variant]), given
    with only_files(scenario.named_files):
        return _changed(scenario, variant, given)


def _changed(scenario: Scenario, variant: str, given: dict[str, str]) -> tuple[Scenario, dict[str, str]]:
    try:
        return scenario.changed(given, [variant]), given
    except ScenarioErrors:
        others = [other for other in scenario.variants if other != variant]
        fitting = {
            key: value
            for key, value in given.items()
            if _runs(scenario, variant, key, value) or not any(_runs(scenario, of, key, value) for of in others)
        }
        return scenario.changed(fitting, [variant]), fitting


def _runs(scenario: Scenario, variant: str, key: str, value: str) -> bool:
    try:
        scenario.changed({key: value}, [variant])
    except ScenarioErrors:
        return False
    return True


def _faults(scenario: Scenario, state: State) -> dict[str, str]:
    """The acts as changes of `failures`, under names that are not taken."""
    model = scenario.resolve(state["variant"])
    taken = {fault.cause for fault in model.faults}
    changes = {}
    for act in state.get("acts", ()):
        name, entry = _entry(model, act["do"], act["target"])
        numbered = (f"{name} ({number})" for number in range(2, len(taken) + 3))
        name = next(free for free in (name, *numbered) if free not in taken)
        taken.add(name)
        time = {"at": format_duration(round(act["at_s"], 3))}
        if act.get("for_s") is not None:
            time["for"] = format_duration(round(act["for_s"], 3))
        changes[f"failures.{name}"] = written({**time, **entry})
    return changes


def _entry(model: Model, do: str, target: str) -> tuple[str, Entry]:
    """The name of a fault, as charts show it, and what it does."""
    nodes = [node.name for node in model.nodes]
    zones = dict.fromkeys(node.zone for node in model.nodes)
    if " → " in target:
        return _to_call(model, do, target)
    if target.startswith(INSTANCE) and do in MACHINE:
        return _to_instance(model, do, target.removeprefix(INSTANCE))
    if target in nodes and target not in _used(model):
        raise DsimError(f"Nothing runs on {target}, so nothing would change.")
    if target in nodes and do in MACHINE:
        return f"{target} {MACHINE[do]}", _to_machines(model, do, [target])
    if target in zones and do in ZONE:
        return f"zone {target} {ZONE[do]}", _to_zone(model, do, target)
    raise DsimError(f"{do}: {unknown('machine or zone', target, [*nodes, *zones])}")


def _used(model: Model) -> set[str]:
    """The machines on which something runs."""
    return {instance.node for service in model.services for instance in service.all_instances}


def _to_instance(model: Model, do: str, name: str) -> tuple[str, Entry]:
    if not any(instance.name == name for service in model.services for instance in service.all_instances):
        raise DsimError(f"There is no instance {name} in this variant.")
    target = {"instance": name} if any(node.name == name for node in model.nodes) else name
    return f"{name} {MACHINE[do]}", {do: target, **({"factor": SLOW} if do == "slow" else {})}


def _to_machines(model: Model, do: str, names: Sequence[str]) -> Entry:
    instances = {instance.name for service in model.services for instance in service.all_instances}
    targets = [{"node": name} if name in instances else name for name in names]
    return {do: targets if len(targets) > 1 else targets[0], **({"factor": SLOW} if do == "slow" else {})}


def _to_zone(model: Model, do: str, zone: str) -> Entry:
    if do == "crash":
        return {"outage": {"zone": zone}}
    if do == "cut":
        others = {node.zone for node in model.nodes} - {zone}
        return {"partition": [{"zone": zone}, {"zone": sorted(others)}]}
    return _to_machines(
        model, do, [node.name for node in model.nodes if node.zone == zone and node.name in _used(model)]
    )


def _to_call(model: Model, do: str, target: str) -> tuple[str, Entry]:
    """Messages are lost or late between machines, since that is what networks do: other calls on the same way suffer
    too, and then the fault is not named after this one."""
    try:
        call = Call.read(target)
    except ValueError:
        raise DsimError(f"There is no call {target} in this variant.") from None
    caller, callee = call.caller.client, call.to.service
    hosts = {service.name: [i.node for i in service.all_instances] for service in model.services}
    source = next((source for source in model.sources if source.name == caller), None)
    if callee not in hosts or (source is None and caller not in hosts):
        raise DsimError(f"There is no call {target} in this variant.")
    groups: list[dict[str, Any]]
    if source is not None and not call.caller.handler:
        groups, is_alone = _from_source(source, callee, hosts), {t.service for t in source.targets} == {callee}
    else:
        groups = _between(hosts[caller], hosts[callee], target)
        others = {node for name, nodes in hosts.items() if name not in (caller, callee) for node in nodes}
        is_alone = len(groups) == 2 and not others & {*hosts[caller], *hosts[callee]}
    name = f"{caller} → {callee} {CALL[do]}"
    if not is_alone:
        ends = several([name for group in groups for name in _names(group)])
        between = f"the machines of {caller} and {callee}" if len(groups) == 2 else ends
        name = f"{'no' if do == 'cut' else 'slow'} network between {between}"
    return name, {"partition": groups} if do == "cut" else {"latency": DELAY, "between": groups}


def _from_source(source: Source, callee: str, hosts: Mapping[str, Sequence[str]]) -> list[dict[str, Any]]:
    if not source.sites:
        where = f"give traffic.{source.name} a place in the file, such as from: {{zone: a}}"
        raise DsimError(f"There is no network between {source.name} and {callee} that could fail; {where}.")
    return [{"source": source.name}, {"node": list(dict.fromkeys(hosts[callee]))}]


def _between(callers: Sequence[str], callees: Sequence[str], target: str) -> list[dict[str, Any]]:
    """Two groups of machines; or each machine by itself, where both services run on the same ones."""
    ends = [list(dict.fromkeys(names)) for names in (callers, callees)]
    if not set(ends[0]) & set(ends[1]):
        return [{"node": names if len(names) > 1 else names[0]} for names in ends]
    nodes = list(dict.fromkeys([*ends[0], *ends[1]]))
    if len(nodes) == 1:
        raise DsimError(f"{target} stays within {nodes[0]}, where no network can fail; stop the machine instead.")
    if len(nodes) > MOST_GROUPS:
        raise DsimError(f"{target} goes between {len(nodes)} machines, too many to cut one by one; cut off a zone.")
    return [{"node": name} for name in nodes]


def _names(group: Mapping[str, Any]) -> Iterator[str]:
    for names in group.values():
        yield from [names] if isinstance(names, str) else names


def _plain(message: str) -> str:
    """A sentence about `--set KEY` as one about what the reader touched."""
    if not message.startswith(f"{OPTION} "):
        return message
    key, _, text = message.removeprefix(f"{OPTION} ").partition(": ")
    section, _, inner_key = key.partition(".")
    return f"{inner_key.rpartition('.')[0] or inner_key if section == 'failures' else label_of(key)}: {text}"
