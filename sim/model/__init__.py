"""The resolved model: one variant of a scenario, with every default applied and every name checked.

`sim.scenario` builds a `Model` (`system`) from `nodes`, `links`, `services`, `sources`, `calls` and `faults`, and
`sim.engine` runs it. Quantities are in SI units, and times are simulated seconds from 0. Parts refer to each other by
name. The pluggable parts have one file per kind: `balancing` (load-balancing policies), `filters` (client-side
policies such as circuit breakers), `limits` (server-side admission control) and `steps` (the work of a handler).
`forms` declares how each is written in a scenario, `network` generates topologies, and `checks` has the invariants.
`auxiliaries` declares the services that a store or a registry runs beside its servers, `reasons` lists
the reasons for which a call can fail, and `waits` names what a request can wait for.

The other modules:

- `spreading`: The order in which nodes get the instances of a service, at time 0 and during a run.
- `sites`: The zone, role and coordinates of a site of the network, for results and plots.
- `bandwidths`: List the bandwidths of a model, wherever they are set.
- `billing`: The resources of a model that cost money, and their prices.
- `cache_protection`: The settings that protect a shared cache against stampedes.
- `claims`: Claims about a system's metrics, such as `shoppers.p99 < 400ms` or `p99 < 50% of no_cache`.
- `clients`: Connection settings: client transports, client-side health checks, and the connection limits of servers.
- `default_health`: The endpoint that answers probes for a service that declares no endpoint `health`.
- `departures`: What a server does with a request whose caller has left.
- `effect_rules`: The rules that the business effects of each request must follow.
- `entries`: The services through which the users of regions enter a system.
- `regional_copies`: Stores with `per: region`, which are replaced by an independent copy in each region.
- `regional_counts`: Divide the instances of a service among its regions.
- `retry_servers`: Which server a retry may go to.
- `flows`: The kinds of work that are counted, timed and judged apart from each other.
- `jobs`: The settings of batches and delayed retries.
- `long_lived`: The settings of long-lived connections.
- `machines`: Settings of machines and processes: disks, CPU limits, memory, clocks, workers, probes, startup and
  shutdown.
- `messaging`: Message queue settings: the interface of brokers, and how services consume from them.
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
