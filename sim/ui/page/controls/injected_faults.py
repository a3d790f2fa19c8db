"""Faults injected on the page: turn a click on an instance, machine, zone, link or call into an entry of `failures`.

A page state is `{"variant": …, "set": {key: value}, "acts": [{"do", "target", "at_s", "for_s"}]}`.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.names import CallName
from sim.core.units import format_duration
from sim.model import Model, Source
from sim.model.forms import unknown
from sim.model.forms.named_files import restrict_files
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario
from sim.scenario.analysis.words import compact_name_list
from sim.scenario.variants.patch import OPTION
from sim.systems.failures.targets import MAX_GROUPS
from sim.ui.page.controls.labels import AS_IT_IS, key_display_label

MACHINE = {"crash": "dies", "pause": "stalls", "slow": "slows down"}
ZONE = {**MACHINE, "cut": "is cut off"}
CALL = {"cut": "is cut", "delay": "is slow"}
INSTANCE = "instance "
"""Prefix of a target that is an instance, since a machine may have the same name."""
_ZONE, _DRAWN_LINK = "zone ", "link "
"""Prefixes of a target that is a zone, which may be empty, and of a link between two zones or regions."""
_NETWORK = {"cut": "is cut off", "loss": "loses packets"}
_LINK = " ↔ "
"""Joins the ends of a link: two zones, two regions, or two instances that stand for their machines."""
_LOSS = "5%"
SLOW = 0.2
"""Speed factor of a machine that is slowed down."""
DELAY = "100ms"
"""Delay added to each message of a call that is slowed down."""
State = Mapping[str, Any]
FaultEntry = dict[str, Any]
"""An entry of `failures` without its timing."""


def available_faults(scenario: Scenario, variant: str) -> dict[str, list[dict[str, str]]]:
    """Return the faults that can be injected into a machine, a zone and a call of a variant."""
    model = scenario.resolve(variant)
    zones = len({node.zone for node in model.nodes})
    offered = {"machine": MACHINE, "zone": ZONE if zones > 1 else MACHINE, "call": CALL}
    return {kind: [{"do": do, "label": label} for do, label in labels.items()] for kind, labels in offered.items()}


def scenario_of_state(scenario: Scenario, state: State) -> Scenario:
    """Return the scenario that the page's current settings describe: only the selected variant, with all slider changes
    and faults applied.

    Raises: DsimError with the message to show on the page.
    """
    try:
        settled, _ = _apply_knobs(scenario, state)
        faults = _fault_overrides(settled, state)
        return settled.changed(faults, [state["variant"]]) if faults else settled
    except ScenarioErrors as error:
        raise DsimError("\n".join(map(_reword_for_page, error.messages))) from None


def state_overrides(scenario: Scenario, state: State) -> dict[str, str]:
    """Return all slider changes and injected faults of the page as `--set` overrides. Raises: DsimError."""
    settled, changes = _apply_knobs(scenario, state)
    return {**changes, **_fault_overrides(settled, state)}


def _apply_knobs(scenario: Scenario, state: State) -> tuple[Scenario, dict[str, str]]:
    """Return the scenario with the values of the page's controls applied but without injected faults, and the overrides
    that were used.

    Keys that are valid only in other variants are dropped, since the user may switch variants after moving a slider.
    """
    variant = state["variant"]
    scenario.resolve(variant)
    given = {key: value for key, value in state.get("set", {}).items() if value != AS_IT_IS}
    if not given:
        return scenario if list(scenario.models) == [variant] else scenario.changed({}, [variant]), given
    with restrict_files(scenario.named_files):
        return _apply_valid_changes(scenario, variant, given)


def _apply_valid_changes(scenario: Scenario, variant: str, given: dict[str, str]) -> tuple[Scenario, dict[str, str]]:
    try:
        return scenario.changed(given, [variant]), given
    except ScenarioErrors:
        others = [other for other in scenario.variants if other != variant]
        fitting = {
            key: value
            for key, value in given.items()
            if _is_valid_change(scenario, variant, key, value)
            or not any(_is_valid_change(scenario, other, key, value) for other in others)
        }
        return scenario.changed(fitting, [variant]), fitting


def _is_valid_change(scenario: Scenario, variant: str, key: str, value: str) -> bool:
    try:
        scenario.changed({key: value}, [variant])
    except ScenarioErrors:
        return False
    return True


def _fault_overrides(scenario: Scenario, state: State) -> dict[str, str]:
    """Return the injected faults as overrides of `failures`, under unused names."""
    model = scenario.resolve(state["variant"])
    taken = {fault.cause for fault in model.faults}
    changes = {}
    for act in state.get("acts", ()):
        name, entry = _fault_entry(model, act["do"], act["target"])
        numbered = (f"{name} ({number})" for number in range(2, len(taken) + 3))
        name = next(free for free in (name, *numbered) if free not in taken)
        taken.add(name)
        time = {"at": format_duration(round(act["at_s"], 3))}
        if act.get("for_s") is not None:
            time["for"] = format_duration(round(act["for_s"], 3))
        changes[f"failures.{name}"] = to_inline_yaml({**time, **entry})
    return changes


def _fault_entry(model: Model, do: str, target: str) -> tuple[str, FaultEntry]:
    """Return a fault's name, as charts show it, and its entry."""
    nodes = [node.name for node in model.nodes]
    zones = dict.fromkeys(node.zone for node in model.nodes)
    if target.startswith(_DRAWN_LINK):
        return _drawn_link_fault(model, do, target)
    if " → " in target:
        return _call_fault(model, do, target)
    if _LINK in target and do == "cut":
        return _link_fault(model, target)
    if target.startswith(INSTANCE) and do in _NETWORK:
        name = target.removeprefix(INSTANCE)
        return f"{name} {_NETWORK[do]}", _network_fault(model, do, _node_of(model, name))
    if target.startswith(INSTANCE) and do in MACHINE:
        return _instance_fault(model, do, target.removeprefix(INSTANCE))
    if target in nodes and target not in _used_nodes(model):
        raise DsimError(f"Nothing runs on {target}, so nothing would change.")
    if target in nodes and do in MACHINE:
        return f"{target} {MACHINE[do]}", _machine_fault(model, do, [target])
    if target in nodes and do in _NETWORK:
        sources = [source.name for source in model.sources]
        return f"{target} {_NETWORK[do]}", _network_fault(model, do, target, sources)
    if (target in zones or target.startswith(_ZONE)) and do in (words := ZONE | _NETWORK):
        zone = target.removeprefix(_ZONE)
        return f"zone {zone} {words[do]}", _zone_fault(model, do, zone)
    raise DsimError(f"{do}: {unknown('machine or zone', target, [*nodes, *zones])}")


def _used_nodes(model: Model) -> set[str]:
    """Return the names of the machines that host an instance."""
    return {instance.node for service in model.services for instance in service.all_instances}


def _node_of(model: Model, name: str) -> str:
    for instance in (instance for service in model.services for instance in service.all_instances):
        if instance.name == name:
            return instance.node
    raise DsimError(f"There is no instance {name} in this variant.")


def _link_fault(model: Model, target: str) -> tuple[str, FaultEntry]:
    first, second = ([_node_of(model, name)] for name in target.split(_LINK, 1))
    return f"{target} {CALL['cut']}", {"partition": _groups_to_separate(first, second, target)}


def _drawn_link_fault(model: Model, do: str, target: str) -> tuple[str, FaultEntry]:
    """Return a fault on all messages between two zones or regions, in both directions."""
    kinds = {node.region: "region" for node in model.nodes if node.region}
    kinds |= {node.zone: "zone" for node in model.nodes}
    kinds |= {source.zone: "zone" for source in model.sources if source.zone}
    ends = target.removeprefix(_DRAWN_LINK).split(_LINK)
    if len(ends) != 2 or not all(end in kinds for end in ends):
        raise DsimError("Here, only a link between two zones or regions with machines can fail. Use the YAML tab.")
    groups = [{kinds[end]: end} for end in ends]
    if do == "loss":
        return f"{target} {_NETWORK[do]}", {"loss": _LOSS, "between": groups}
    if do not in CALL:
        raise DsimError("A link does not crash or pause. Use Partition, Slowdown or Packet loss.")
    return f"{target} {CALL[do]}", {"partition": groups} if do == "cut" else {"latency": DELAY, "between": groups}


def _network_fault(model: Model, do: str, node: str, sources: Sequence[str] = ()) -> FaultEntry:
    """Drop some packets to a machine, or cut it off from the other machines and from `sources`."""
    if do == "loss":
        return {"loss": _LOSS, "to": {"node": node}}
    places = {"node": sorted(_used_nodes(model) - {node}), "source": list(sources)}
    others = [{kind: names} for kind, names in places.items() if names]
    if not others:
        raise DsimError(f"Everything runs on {node}, so there is no network to cut; stop the machine instead.")
    return {"partition": [{"node": node}, others if len(others) > 1 else others[0]]}


def _instance_fault(model: Model, do: str, name: str) -> tuple[str, FaultEntry]:
    _node_of(model, name)  # raises an error for an unknown name
    target = {"instance": name} if any(node.name == name for node in model.nodes) else name
    return f"{name} {MACHINE[do]}", {do: target, **({"factor": SLOW} if do == "slow" else {})}


def _machine_fault(model: Model, do: str, names: Sequence[str]) -> FaultEntry:
    instances = {instance.name for service in model.services for instance in service.all_instances}
    targets = [{"node": name} if name in instances else name for name in names]
    return {do: targets if len(targets) > 1 else targets[0], **({"factor": SLOW} if do == "slow" else {})}


def _zone_fault(model: Model, do: str, zone: str) -> FaultEntry:
    used = _used_nodes(model)
    hosts = [node.name for node in model.nodes if node.zone == zone and node.name in used]
    if not hosts and (do in ("pause", "slow") or all(node.zone != zone for node in model.nodes)):
        raise DsimError(f"Nothing runs in zone {zone}, so nothing would change.")
    if do == "crash":
        return {"outage": {"zone": zone}}
    if do == "loss":
        return {"loss": _LOSS, "to": {"zone": zone}}
    if do != "cut":
        return _machine_fault(model, do, hosts)
    if not (others := {node.zone for node in model.nodes} - {zone}):
        raise DsimError(f"All machines are in zone {zone}, so there is no other zone to cut it off from.")
    return {"partition": [{"zone": zone}, {"zone": sorted(others)}]}


def _call_fault(model: Model, do: str, target: str) -> tuple[str, FaultEntry]:
    """Return the name and entry of a network fault on a call.

    Messages are lost or delayed between machines, as in a real network. If other calls share that route they suffer
    too, and the fault is then named after the machines.
    """
    try:
        call = CallName.parse(target)
    except ValueError:
        raise DsimError(f"There is no call {target} in this variant.") from None
    caller, callee = call.caller.client, call.to.service
    hosts = {service.name: [i.node for i in service.all_instances] for service in model.services}
    source = next((source for source in model.sources if source.name == caller), None)
    if callee not in hosts or (source is None and caller not in hosts):
        raise DsimError(f"There is no call {target} in this variant.")
    groups: list[dict[str, Any]]
    if source is not None and not call.caller.handler:
        groups, is_alone = _source_call_groups(source, callee, hosts), {t.service for t in source.targets} == {callee}
    else:
        groups = _groups_to_separate(hosts[caller], hosts[callee], target)
        others = {node for name, nodes in hosts.items() if name not in (caller, callee) for node in nodes}
        is_alone = len(groups) == 2 and not others & {*hosts[caller], *hosts[callee]}
    name = f"{caller} → {callee} {CALL[do]}"
    if not is_alone:
        ends = compact_name_list([name for group in groups for name in _group_member_names(group)])
        between = f"the machines of {caller} and {callee}" if len(groups) == 2 else ends
        name = f"{'no' if do == 'cut' else 'slow'} network between {between}"
    return name, {"partition": groups} if do == "cut" else {"latency": DELAY, "between": groups}


def _source_call_groups(source: Source, callee: str, hosts: Mapping[str, Sequence[str]]) -> list[dict[str, Any]]:
    return [{"source": source.name}, {"node": list(dict.fromkeys(hosts[callee]))}]


def _groups_to_separate(callers: Sequence[str], callees: Sequence[str], target: str) -> list[dict[str, Any]]:
    """Return the groups of machines between which a network fault on a call applies: the callers' and the callees'
    machines, or one group per machine if both services share machines."""
    ends = [list(dict.fromkeys(names)) for names in (callers, callees)]
    if not set(ends[0]) & set(ends[1]):
        return [{"node": names if len(names) > 1 else names[0]} for names in ends]
    nodes = list(dict.fromkeys([*ends[0], *ends[1]]))
    if len(nodes) == 1:
        raise DsimError(f"{target} stays within {nodes[0]}, where no network can fail; stop the machine instead.")
    if len(nodes) > MAX_GROUPS:
        raise DsimError(f"{target} goes between {len(nodes)} machines, too many to cut one by one; cut off a zone.")
    return [{"node": name} for name in nodes]


def _group_member_names(group: Mapping[str, Any]) -> Iterator[str]:
    for names in group.values():
        yield from [names] if isinstance(names, str) else names


def _reword_for_page(message: str) -> str:
    """Reword an error about `--set KEY` so that it names the control or fault that the user changed."""
    if not message.startswith(f"{OPTION} "):
        return message
    key, _, text = message.removeprefix(f"{OPTION} ").partition(": ")
    section, _, inner_key = key.partition(".")
    return f"{inner_key.rpartition('.')[0] or inner_key if section == 'failures' else key_display_label(key)}: {text}"
