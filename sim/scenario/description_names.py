"""The stored names of a model description: which parts of a model the readers of results use.

An object is described by the entries of its class and of its base classes. Whatever is not listed here is not stored,
so most fields of the model can be added, renamed and deleted without a thought for saved results. To rename a listed
field, see `sim.core.stored_names`. Each store and each kind of fault lists its classes beside their definitions.
"""

from sim.core.stored_names import MODEL_FIELDS, MODEL_KINDS, stored_names
from sim.core.traffic.varying import Steps
from sim.model.faults import ChaosDraw, Fault, Once, Recorded, Recurring, Renewal
from sim.model.forms.sharding import Sharding
from sim.model.jobs import ItemBatch
from sim.model.machines import Disk, EventLoop, Goroutines, Scheduler, Threads
from sim.model.messaging import Consume, Consuming, Consumption
from sim.model.network.links import Link, Network
from sim.model.network.sites import Site
from sim.model.nodes.instances import Instance, Node
from sim.model.policies.cache_protection import CacheProtection
from sim.model.policies.calls import BalancerChoice, CallPolicy, Mirror, PluginChoice, Retry
from sim.model.policies.clients import ServerConnectionLimits, Tcp
from sim.model.reporting.billing import BILLED_NODES, BILLING, BilledNodes, Billing
from sim.model.services import ChannelWorkerPool, Endpoint, Service
from sim.model.sources import Source, Target
from sim.model.steps.batch import Batching
from sim.model.steps.by_region import ByRegion
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.model.steps.call import Call
from sim.model.steps.cpu import Cpu
from sim.model.steps.disk import DiskOperation
from sim.model.steps.effects.outbox import Outbox, Relay
from sim.model.steps.effects.transactions import Atomic
from sim.model.steps.enqueue import Enqueue
from sim.model.steps.held_connection import HeldConnection
from sim.model.steps.io import Io, IoRemainder
from sim.model.steps.leads import Leads
from sim.model.steps.lock import Lock
from sim.model.steps.parallel import Parallel
from sim.model.steps.process import StatementCall
from sim.model.steps.protected_cache import ProtectedCached
from sim.model.steps.publish import SendOff
from sim.model.steps.purge import Purge
from sim.model.steps.replicate import Replicate
from sim.model.steps.send import Send, SendCase
from sim.model.steps.server_cpu import CostedPolicy
from sim.model.steps.step import Step
from sim.model.steps.transaction import Transaction, TransactionSession
from sim.model.system import RUN_PLAN, Component, Directory, Model, RunPlan
from sim.systems.base import System
from sim.systems.failures.common_cause import Together
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.roles import NetworkRole
from sim.systems.registries.health import HealthChecks
from sim.systems.scaling.scaler import Autoscaling
from sim.systems.sharding.maps import ShardMap
from sim.systems.sharding.resharding import Resharding

OTHER = "other"
"""The kind of the steps and components that the readers of results do not tell apart."""

MODEL_KINDS |= {
    Threads: "threads",
    EventLoop: "event_loop",
    Goroutines: "goroutines",
    # Steps
    Step: OTHER,
    Batching: "batching",
    Cached: "cached",
    Call: "call",
    Cpu: "cpu",
    DiskOperation: "disk_operation",
    Enqueue: "enqueue",
    Io: "io",
    IoRemainder: "io_remainder",
    Parallel: "parallel",
    ProtectedCached: "protected_cached",
    Replicate: "replicate",
    SendOff: "send_off",
    StatementCall: "statement_call",
    # Components
    Component: OTHER,
    Autoscaling: "autoscaling",
    Resharding: "resharding",
    # Schedules of faults
    Once: "once",
    Recorded: "recorded",
    Recurring: "recurring",
    Renewal: "renewal",
}

MODEL_FIELDS |= {
    Model: stored_names(
        "scenario variant title run nodes network services sources faults chaos components directories billing "
        "regional_copies",
    ),
    RunPlan: RUN_PLAN.attributes,
    Billing: BILLING.attributes,
    BilledNodes: BILLED_NODES.attributes,
    # Machines and the network
    Node: stored_names("name zone cores speed site rack region disk reserve bandwidth_bps"),
    Disk: stored_names("bytes_per_s iops"),
    Network: stored_names("routed sites"),
    Link: stored_names("loss bandwidth_bps estimated_range_s shared_as trunk"),
    Site: stored_names("zone rack host latitude longitude pos"),
    # Services
    Service: stored_names(
        "name concurrency instances endpoints log limits replicas spare stoppable slowdown consumes version workers "
        "accepting standby request_cores bandwidth_bps is_rescheduled is_per_region",
    ),
    Threads: stored_names("workers"),
    Instance: stored_names("name node cores scheduler"),
    Scheduler: stored_names("at_once"),
    Endpoint: stored_names("name steps"),
    ChannelWorkerPool: stored_names("name count steps"),
    ServerConnectionLimits: stored_names("max_connections keep_alive_s max_requests sessions accept_cpu_s"),
    Consumption: stored_names("broker queue how region", instances="_instances"),
    Consuming: stored_names("batch"),
    Consume: stored_names("prefetch"),
    ItemBatch: stored_names("size"),
    # Calls
    CallPolicy: stored_names(
        "balance timeout_s retry transport filters deadline_s mirror by_connection in_transaction bandwidth_bps "
        "read_timeout_s total_timeout_s from_region",
    ),
    CostedPolicy: stored_names("server_cpu"),
    BalancerChoice: stored_names("policy params"),
    PluginChoice: stored_names("name params"),
    Retry: stored_names("attempts initial_s factor max_s server"),
    Mirror: stored_names("service endpoint policy", shards="_shards"),
    Tcp: stored_names(
        "streams max_connections max_idle idle_timeout_s keep_alive_s min_connections max_requests_per_connection "
        "ping_s user_timeout_s connect_cpu_s"
    ),
    # Steps
    Atomic: stored_names("store"),
    ByRegion: stored_names("service regions branches"),
    Cached: stored_names("ask call keep ttl_s"),
    CachedBlock: stored_names("ask steps keep ttl_s hits size_bytes"),
    Call: stored_names("service endpoint policy optional"),
    Cpu: stored_names("work"),
    Enqueue: stored_names("copies"),
    HeldConnection: stored_names("store"),
    Leads: stored_names("store key"),
    Lock: stored_names("store key"),
    Outbox: stored_names("store"),
    Parallel: stored_names("branches"),
    ProtectedCached: stored_names("protection"),
    CacheProtection: stored_names("single_flight stale_while_revalidate_s"),
    Purge: stored_names("service"),
    Relay: stored_names("store"),
    Send: stored_names("cases"),
    SendCase: stored_names("service"),
    Transaction: stored_names("store"),
    TransactionSession: stored_names("store"),
    # Traffic. Distributions and arrival processes also have the parameters of the scenario language.
    Source: stored_names(
        "name arrivals targets zone policy keys slo_latency_s slo_availability regions slo_period_s "
        "named_keys site_suffix groups_per_region",
    ),
    Target: stored_names("service endpoint weight"),
    Steps: stored_names("starts_s rates_per_s"),
    # Faults
    Fault: stored_names("name cause target_kind target when condition takes_down"),
    Once: stored_names("at_s for_s"),
    Recurring: stored_names("repeat_s"),
    Renewal: stored_names("mtbf"),
    AtLeader: stored_names("component part"),
    Together: stored_names("parts"),
    NetworkRole: stored_names("label"),
    ChaosDraw: stored_names("seed entries"),
    # The control plane
    System: stored_names("registered"),
    HealthChecks: stored_names("watches"),
    Autoscaling: stored_names("service scaler"),
    Resharding: stored_names("shard_map"),
    ShardMap: stored_names("name stages"),
    Sharding: stored_names("count dedicated"),
    Directory: stored_names("name"),
}
