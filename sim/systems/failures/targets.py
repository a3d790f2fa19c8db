"""Parses the targets of faults: nodes, instances, services, roles, failure domains and groups of network endpoints."""

from abc import abstractmethod
from collections.abc import Callable, Mapping
from typing import Annotated, Any, ClassVar

from sim.core.words import listed
from sim.model import Fault, TargetKind
from sim.model.forms import MistakeError, inside, show
from sim.model.forms.base import not_one_kind_message, read_each
from sim.model.forms.fields import custom_parser_metadata, read_identifier
from sim.model.forms.names import VERTEX_SCHEMA, read_vertex
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import Schema, any_of, list_schema, one_key_schema, one_or_list_schema, shared_schema
from sim.systems.failures.form import TargetsForm
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.members import expand_target
from sim.systems.failures.roles import ROLE_KINDS
from sim.systems.failures.system import AREAS, GROUP_KINDS, FaultTargetIndex, Group, GroupName, LeaderName, TargetName
from sim.systems.failures.target_names import names_role, read_name, read_role, role_schemas, target_schema

MAX_GROUPS = 32
_KIND_BY_KEY: Mapping[str, TargetKind] = {"node": "node", "nodes": "node", "instance": "instance", "service": "service"}


def make_list_reader(read: Callable[[Any], Any], noun: str) -> Callable[[Any], tuple[Any, ...]]:
    """Return a parser that accepts one value or a non-empty list of values."""

    def read_list(value: Any) -> tuple[Any, ...]:
        if not isinstance(value, list):
            return (read(value),)
        if not value:
            raise MistakeError(f"got an empty list; must name at least one {noun}")
        return tuple(read_each(value, read))

    return read_list


def _read_target(value: Any) -> TargetName | LeaderName:
    if names_role(value):
        return read_role(value)
    if isinstance(value, Mapping):
        if len(value) != 1 or next(iter(value)) not in _KIND_BY_KEY:
            hint = f"outage: {{zone: {value['zone']}}} for a whole zone" if "zone" in value else "e.g. {node: app-2}"
            allowed = "a node, an instance, a service, a leader or a follower"
            raise MistakeError(not_one_kind_message(value, f"{allowed}; write {hint}"))
        [(key, name)] = value.items()
        with inside(key):
            return TargetName(_KIND_BY_KEY[key], read_name(name))
    if not isinstance(value, str):
        raise MistakeError(f"got {show(value)}; must name a node or an instance, or list some")
    return TargetName(None, read_name(value))


def _read_area(value: Any) -> GroupName:
    if not isinstance(value, Mapping) or len(value) != 1 or next(iter(value)) not in AREAS:
        raise MistakeError(not_one_kind_message(value, "a zone, a rack or a region; write e.g. {zone: a}"))
    [(kind, name)] = value.items()
    with inside(kind):
        return GroupName(kind, read_identifier(name))


def read_machine_or_area(value: Any) -> TargetName | LeaderName | GroupName:
    is_area = isinstance(value, Mapping) and any(key in AREAS for key in value)
    return _read_area(value) if is_area else _read_target(value)


def _read_areas(value: Any) -> Any:
    """Parse one or more zones, racks or regions; `{zone: [a, b]}` counts as a list."""
    if isinstance(value, Mapping) and len(value) == 1 and isinstance(names := next(iter(value.values())), list):
        value = [dict.fromkeys(value, name) for name in names]
    return make_list_reader(_read_area, "zone, rack or region")(value)


def read_group(value: Any) -> Group:
    """Parse one or more sets of network endpoints into a single group."""
    if isinstance(value, list) and value:
        return tuple(name for group in read_each(value, read_group) for name in group)
    if names_role(value):
        return (read_role(value)._replace(is_node=False),)  # a network fault always affects whole nodes
    if not isinstance(value, Mapping) or len(value) != 1 or next(iter(value)) not in GROUP_KINDS:
        kinds = listed([*GROUP_KINDS, *ROLE_KINDS], "or")
        raise MistakeError(not_one_kind_message(value, f"a group of places: {kinds}; write e.g. {{zone: a}}"))
    [(kind, names)] = value.items()
    read = read_vertex if kind == "vertex" else read_identifier
    with inside(kind):
        if not isinstance(names, list):
            return (GroupName(kind, read(names)),)
        if not names:
            raise MistakeError("got an empty list; must have at least one name; write e.g. {zone: [a, b]}")
        return tuple(GroupName(kind, name) for name in read_each(names, read))


def read_groups(value: Any) -> tuple[Group, ...]:
    """Parse a list of at least two groups."""
    if not isinstance(value, list) or len(value) < 2:
        got = "one group" if isinstance(value, list) and value else show(value)
        example = "[{zone: a}, {zone: b}]"
        raise MistakeError(f"got {got}; must be a list of two groups or more; write e.g. {example}")
    if len(value) > MAX_GROUPS:
        raise MistakeError(
            f"got {len(value)} groups; must be at most {MAX_GROUPS}; put some into one: {{zone: [a, b]}}"
        )
    return tuple(read_each(value, read_group))


def _targets_field(name: str, *keys: str) -> Any:
    schema = shared_schema(name, lambda: one_or_list_schema(target_schema(*keys)))
    return custom_parser_metadata(make_list_reader(_read_target, "node or instance"), schema)


def _group_schema() -> Schema:
    names = {
        str(kind): one_or_list_schema(VERTEX_SCHEMA if kind == "vertex" else IDENTIFIER_SCHEMA) for kind in GROUP_KINDS
    }
    names |= {key: any_of(names[key], one_key_schema(role_schemas())) for key in ("node", "nodes")}
    return any_of(one_key_schema(names | role_schemas()), list_schema(_GROUP))


_GROUP = shared_schema("Group", _group_schema)
_AREAS = one_or_list_schema(one_key_schema(dict.fromkeys(AREAS, IDENTIFIER_SCHEMA)))
GROUPS_SCHEMA = list_schema(_GROUP, minItems=2, maxItems=MAX_GROUPS)
TargetsField = Annotated[tuple[TargetName | LeaderName, ...], *_targets_field("Targets", "node", "nodes", "instance")]
NodesField = Annotated[tuple[TargetName | LeaderName, ...], *_targets_field("Nodes", "node", "nodes")]
InstancesField = Annotated[tuple[TargetName | LeaderName, ...], *_targets_field("Instances", "instance")]
AreasField = Annotated[tuple[GroupName, ...], *custom_parser_metadata(_read_areas, _AREAS)]
GroupField = Annotated[Group, *custom_parser_metadata(read_group, _GROUP)]
GroupsField = Annotated[tuple[Group, ...], *custom_parser_metadata(read_groups, GROUPS_SCHEMA)]


class MachinesForm(TargetsForm):
    """Form of a fault that targets nodes or instances."""

    target_kinds: ClassVar[tuple[TargetKind, ...]] = ("node", "instance")
    whom = TargetsField

    def _parts(self, target: TargetName | LeaderName, system: FaultTargetIndex) -> list[Any]:
        if isinstance(target, LeaderName):
            return system.roles_by_shard(target)
        return expand_target(target, self.target_kinds, system)

    def fault(self, target: TargetName | LeaderName, system: FaultTargetIndex, cause: str) -> Fault:
        if isinstance(target, TargetName):
            return self.made(*system.find(target, self.target_kinds), system, cause)
        if target.is_node and "node" not in self.target_kinds:
            raise MistakeError(f"got {target}; must be an instance; write {{{target.role}: {target.cluster}}}")
        component, members = system.cluster(target)
        part = None
        if members:
            kind: TargetKind = "instance" if "instance" in self.target_kinds and not target.is_node else "node"
            member = members[0] if kind == "instance" else system.node_of[members[0]]
            part = self.made(kind, member, system, cause)
        when = self.when if part is None else part.when
        return AtLeader(cause, cause, "several", str(target), when, component, part, target.role)

    @abstractmethod
    def made(self, target_kind: TargetKind, target: str, system: FaultTargetIndex, cause: str) -> Fault:
        """Return the fault for an existing target. Raises MistakeError if the fault cannot apply to it."""


class NodesForm(MachinesForm):
    """Form of a fault that targets nodes."""

    target_kinds: ClassVar[tuple[TargetKind, ...]] = ("node",)
    whom = NodesField
