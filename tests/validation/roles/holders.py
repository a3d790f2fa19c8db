"""Derive the roles of a store or a registry from the product itself, and find the instances that hold them."""

import ast
import inspect
import textwrap
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple
from unittest.mock import patch

from sim.engine import Simulation
from sim.engine.cluster import Cluster
from sim.model import Model
from sim.systems import initial_leaders
from sim.systems.base import System
from tests.validation.roles.scenarios import model_of
from tests.validation.roles.table import Deployment

type Holders = dict[str, tuple[str, ...]]
"""The instances that each role's loss takes down."""


class Election(NamedTuple):
    """A leader that was drawn at time 0. `role` is empty for the main election of a service."""

    role: str
    winner: str


@cache
def healthy_model(deployment: Deployment) -> Model:
    model = model_of(deployment, 10.0, {})
    return replace(model, run=replace(model.run, record="none"))


def system_of(deployment: Deployment) -> System | None:
    """Return the store or registry as the model has it, or None if it has no servers."""
    return next((one.settings for one in healthy_model(deployment).directories if one.kind == deployment.kind), None)


def auxiliary_roles_in_source(kind: type[System]) -> set[str]:
    """Return the roles of all services that a kind adds beside its servers, with any settings."""
    source = ast.parse(textwrap.dedent(inspect.getsource(kind.services)))
    arguments: list[ast.expr] = []
    for call in (node for node in ast.walk(source) if isinstance(node, ast.Call)):
        arguments += [keyword.value for keyword in call.keywords if keyword.arg == "role"]
        if isinstance(call.func, ast.Attribute) and call.func.attr == "agents":
            arguments += call.args
    nodes = (node for argument in arguments for node in ast.walk(argument))
    return {node.value for node in nodes if isinstance(node, ast.Constant) and node.value}


def _start(model: Model, replication: int) -> tuple[Cluster, list[Election]]:
    """Start a run, and return it with the leaders that it has drawn."""
    elections: list[Election] = []
    draw_leader = initial_leaders.draw_leader

    def draw_and_record(cluster: Cluster, election: str, candidates: Sequence[str]) -> str:
        elections.append(Election(election.partition("/")[2], draw_leader(cluster, election, candidates)))
        return elections[-1].winner

    with patch.object(initial_leaders, "draw_leader", draw_and_record):
        simulation = Simulation(model, replication)
        simulation.env.run(until=1.0)
    return simulation.cluster, elections


def _group_roles(members: Sequence[str], leaders: dict[str, str]) -> Holders:
    """Return the roles in a group of servers. A majority spares the leaders if it can."""
    others = [member for member in members if member not in leaders.values()]
    roles = {role: (leader,) for role, leader in leaders.items()}
    if others:
        roles["follower" if leaders else "server"] = (others[0],)
    if len(members) >= 3:
        roles["majority"] = (*others, *reversed(leaders.values()))[: len(members) // 2 + 1]
    return roles


def _group_coordinator(cluster: Cluster, store: str) -> Holders:
    """Return the coordinator of Kafka's consumer group, unless it has a role in the topic too."""
    tables = cluster.env.tables.broker_tables.get(store)
    if not hasattr(tables, "group"):
        return {}
    replica = tables.partition[tables.group[0].coordinator].serving
    broker = cluster.instances_of(store)[tables.replica[replica].broker]
    return {} if broker in cluster.component(store).replica_set() else {"group coordinator": (broker,)}


@cache
def holders_of(deployment: Deployment, replication: int) -> Holders:
    """Return the roles of a deployment with their holders in one replication.

    The roles of an auxiliary service begin with its name, as in `sentinel majority`. Of the agents,
    the first is lost, which in a registry runs beside the instance that dies.
    """
    if (system := system_of(deployment)) is None:
        return {}
    model = healthy_model(deployment)
    cluster, elections = _start(model, replication)
    auxiliaries = {name: one.role for name, one in model.auxiliaries.items() if one.owner == system.name}
    holders: Holders = {}
    for service, prefix in ({system.name: ""} | auxiliaries).items():
        members = cluster.instances_of(service)
        if members[0] == f"{service}-{cluster.node_of(members[0])}":
            holders[prefix] = (members[0],)
            continue
        leaders = {one.role or "leader": one.winner for one in elections if one.winner in members}
        if system.has_leader and not prefix:
            component = cluster.component(service)
            members = component.replica_set() if hasattr(component, "replica_set") else members
            leaders = {"leader": component.leader()} | leaders
        holders |= {f"{prefix} {role}".strip(): lost for role, lost in _group_roles(members, leaders).items()}
    return holders | _group_coordinator(cluster, system.name)
