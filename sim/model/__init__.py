"""The resolved model: one variant of a scenario, with every default applied and every name checked.

`sim.scenario` builds a `Model` (`system`), and `sim.engine` runs it. Quantities are in SI units, and times are
simulated seconds from 0. Parts refer to each other by name. Each kind of balancing policy, client filter, server limit
and handler step is one file, which also declares its scenario keys.
"""

from sim.model.faults import ChaosDraw, Fault, Once, Recorded, Recurring, Renewal, TargetKind, Undo, When, all_of
from sim.model.machines import Clock, Concurrency, Disk, EventLoop, Goroutines, Memory, Start, Threads, WarmUp
from sim.model.network.links import Link, Network
from sim.model.nodes.instances import Instance, Node, distinct_zones
from sim.model.policies.calls import (
    CONNECT_TIMEOUT,
    FAILURES,
    RETRIED,
    BalancerChoice,
    CallPolicy,
    Mirror,
    Outcome,
    PluginChoice,
    Retry,
)
from sim.model.policies.clients import HealthCheck, Ideal, ServerConnectionLimits, Tcp, Transport, Udp
from sim.model.services import ChannelWorkerPool, Endpoint, Log, ReplicatedLog, Service, total_prefetch_by_backlog
from sim.model.sources import RESOLVERS, ClientGroup, Source, Target, client_group_names, clients_site
from sim.model.system import Component, Directory, Model, Probe, RunPlan

__all__ = [
    "CONNECT_TIMEOUT",
    "FAILURES",
    "RESOLVERS",
    "RETRIED",
    "BalancerChoice",
    "CallPolicy",
    "ChannelWorkerPool",
    "ChaosDraw",
    "ClientGroup",
    "Clock",
    "Component",
    "Concurrency",
    "Directory",
    "Disk",
    "Endpoint",
    "EventLoop",
    "Fault",
    "Goroutines",
    "HealthCheck",
    "Ideal",
    "Instance",
    "Link",
    "Log",
    "Memory",
    "Mirror",
    "Model",
    "Network",
    "Node",
    "Once",
    "Outcome",
    "PluginChoice",
    "Probe",
    "Recorded",
    "Recurring",
    "Renewal",
    "ReplicatedLog",
    "Retry",
    "RunPlan",
    "ServerConnectionLimits",
    "Service",
    "Source",
    "Start",
    "Target",
    "TargetKind",
    "Tcp",
    "Threads",
    "Transport",
    "Udp",
    "Undo",
    "WarmUp",
    "When",
    "all_of",
    "client_group_names",
    "clients_site",
    "distinct_zones",
    "total_prefetch_by_backlog",
]
