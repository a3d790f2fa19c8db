"""The API by which faults, registries and user code change the running simulation."""

__lazy_modules__ = [
    "sim.engine.control.control_messages",
    "sim.engine.control.monitor",
    "sim.engine.control.views",
    "sim.engine.daemons",
    "sim.engine.lifecycle.pods",
    "sim.engine.lifecycle.stops",
    "sim.engine.locks.cache_locks",
    "sim.engine.locks.mutexes",
    "sim.model.checks.by_name",
    "sim.model.checks.events",
]

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from itertools import count
from typing import Any, NamedTuple

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.names import SOURCE
from sim.core.timer_names import TimedEvent, TimerNames, timer_names
from sim.engine.clock import Environment
from sim.engine.control.control_messages import ControlNetwork
from sim.engine.control.failure_notes import FailureNotes
from sim.engine.control.groups import ReplicationGroups
from sim.engine.control.hosts import HostTable
from sim.engine.control.monitor import InstanceLoad, LoadMonitor
from sim.engine.control.quiescence import FastForwardTracker, view_topic
from sim.engine.control.regions import in_nearest_region, regional_views
from sim.engine.control.topology_hints import TopologyHints
from sim.engine.control.views import ClientViews, service_of_view
from sim.engine.daemons import Daemon, operation_key
from sim.engine.kernel_loop import loop
from sim.engine.lifecycle.fault_injection import FaultInjector, require_known
from sim.engine.lifecycle.pods import PodScheduler
from sim.engine.lifecycle.spares import SpareInstances
from sim.engine.lifecycle.stops import PodTerminator
from sim.engine.locks.cache_locks import CacheLocks
from sim.engine.locks.lock_meters import LockMeters
from sim.engine.locks.mutexes import Mutexes
from sim.engine.observed.journal import JournalEntry
from sim.engine.paths.lock_waits import LockWaits
from sim.engine.paths.named_waits import NamedWaits
from sim.kernel.state.codes import NONE
from sim.model.checks.by_name import CHECKS
from sim.model.checks.events import Event, PublishedView


class ProbeRoute(NamedTuple):
    """The kernel's rows and random stream for control-plane requests from one client to one endpoint and instance."""

    edge: int
    caller: int
    ordinal: int
    stream: np.uint64
    numbers: Iterator[int]


class Cluster(FaultInjector):
    """The operations that faults, registries and plugins can apply to the running system.

    They take effect immediately. Those that return an `Undo` last until it is called, and may overlap.
    """

    def __init__(self, env: Environment) -> None:
        super().__init__(env)
        self.groups = ReplicationGroups(env)
        """Controls the members of replicated logs, e.g. `cluster.groups.leads("etcd-1", term=3)`."""
        self._routes: dict[tuple[str, str, str | None], ProbeRoute] = {}
        self._monitors: dict[str, LoadMonitor] = {}
        self.quiescence = FastForwardTracker(env, lambda: self.messages.trace is not None)
        """Tracks periodic messages between daemons, such as heartbeats, that change nothing and are skipped to save
        simulation time."""
        self.components: dict[str, Any] = {}
        """The running objects of the model's components, by name."""
        self.cold_starters: dict[int, Callable[[], None]] = {}
        """The callback that starts each instance of a function on demand, by the instance's row in the kernel."""
        self.daemons: dict[str, Daemon] = {}
        """All daemons, by address."""
        self.checks = [CHECKS[name]() for name in env.tables.model.checks]
        """The safety checkers of this run. If there are none, callers can skip creating events for them."""
        self.journal: list[JournalEntry] = []
        self._timed_events: list[TimedEvent] = []
        self._last_timers: dict[tuple[str, str, str], TimerNames] = {}
        """The log of control-plane events: (time in s, component, event, subject, detail)."""
        self.effects: Any = None
        """The run's `EffectRecorder`, if the model has business effects."""
        self.on_run_end: list[Callable[[], None]] = []
        """Functions that are called when the run has ended, to log their totals."""
        self._published: dict[tuple[str, str], tuple[str, ...]] = {}
        self._left_out: dict[tuple[str, str], frozenset[str]] = {}
        self._publish_listeners: dict[tuple[str, str], Callable[[], None]] = {}

    @cached_property
    def _failure_notes(self) -> FailureNotes:
        """The reasons of the failures that arise in Python."""
        return FailureNotes(self.env.tables)

    @cached_property
    def _named_waits(self) -> NamedWaits:
        return NamedWaits(self.env)

    @cached_property
    def _lock_waits(self) -> LockWaits:
        return LockWaits(self._named_waits)

    @cached_property
    def _lock_meters(self) -> LockMeters:
        """The use of all locks by time window."""
        return LockMeters(self.env)

    @cached_property
    def hosts(self) -> HostTable:
        """The hosts on which daemons run."""
        return HostTable(self.env, self.clock, self.record)

    @cached_property
    def messages(self) -> ControlNetwork:
        """The network for the daemons' messages."""
        return ControlNetwork(self.env, self._network)

    @cached_property
    def stops(self) -> PodTerminator:
        """Terminates instances gracefully, as Kubernetes terminates pods."""
        return PodTerminator(self, self._restarts.restart)

    @cached_property
    def pods(self) -> PodScheduler:
        """Holds the pods of all services, and places each new one on a node."""
        return PodScheduler(self)

    @cached_property
    def mutexes(self) -> Mutexes:
        """The locks of `mutex` steps."""
        return Mutexes()

    @cached_property
    def cache_locks(self) -> CacheLocks:
        """The locks of the entries of shared caches."""
        return CacheLocks()

    @cached_property
    def _views(self) -> ClientViews:
        return ClientViews(self.env)

    @cached_property
    def _regional_views(self) -> dict[tuple[str, str], None]:
        return dict.fromkeys(regional_views(self._tables.model))

    def start_components(self) -> None:
        """Start the control plane: every component creates its daemons, and then all daemons start. From then on the
        journal records every crash and restart."""
        self.spares = SpareInstances(self)
        """The spare instances, which are off until something such as an autoscaler starts them, and may be stopped
        again."""
        self.hints = TopologyHints(self._tables, self.record)
        self.env.on_life = self._on_lifecycle_change
        for component in self._tables.model.components:
            component.start(self)
        for client, services in self._tables.clients.items() if self._tables.reserve_instances else ():
            for service in services:
                self._update_view(client, service)
        for client, service in self._regional_views:
            self._update_view(client, service)
        for daemon in list(self.daemons.values()):
            if daemon.is_up:
                daemon.started()

    def _on_lifecycle_change(self, act: int, row: int) -> None:
        self.quiescence.wake_all()
        self.hosts.on_lifecycle_change(act, row)
        self.spares.on_lifecycle_change()

    def component(self, name: str) -> Any:
        """Return the running object of a component."""
        return self.components[require_known(self.components, name, "component")]

    def daemon(self, address: str) -> Daemon:
        return self.daemons[require_known(self.daemons, address, "daemon")]

    def record(
        self,
        component: str,
        event: str,
        subject: str,
        detail: str = "",
        at_s: float | None = None,
        *,
        timed_by: TimerNames = (),
    ) -> None:
        """Add an entry to the run's log of control-plane events. Give `at_s` to record an event that happened
        earlier, and `timed_by` for the timers and limits that made it happen then."""
        line = JournalEntry(self.env.now if at_s is None else at_s, component, event, subject, detail)
        if timed_by != self._last_timers.get(line.series, ()):
            self._last_timers[line.series] = timed_by
            self._timed_events.append(TimedEvent(line.time_s, *line.series, timed_by))
        place = len(self.journal)
        while place and self.journal[place - 1].time_s > line.time_s:
            place -= 1
        self.journal.insert(place, line)

    def crash_node(self, name: str) -> None:
        """Crash a node silently, with everything on it. Crashes nest: it is up again after as many restores."""
        model = self._tables.model
        for source, clients in ((one, one.long_lived) for one in model.sources if one.long_lived):
            route = (source.targets[0].service, *clients.upstreams)
            on_node = (one for service in model.services if service.name in route for one in service.all_instances)
            for instance in (one.name for one in on_node if one.node == name and self.hosts.find_host(one.name).up):
                timed_by = timer_names(source.name, "heartbeat", "backoff.initial")
                self.record("clients", "silently_lost", instance, source.name, timed_by=timed_by)
        super().crash_node(name)

    def observe(self, event: Event) -> None:
        """Pass an event to the safety checkers."""
        for check in self.checks:
            check.observe(event)

    def violations(self) -> list[str]:
        return [f"{check.name}: {sentence}" for check in self.checks for sentence in check.violations()]

    def publish(self, client: str, service: str, members: Sequence[str], *, timed_by: TimerNames = ()) -> None:
        """Set the instances, in order, over which a client (an instance, or `source:NAME`) balances its calls to a
        service. With none, its calls end `unavailable`. `timed_by` is as in `record`."""
        if not members and self._ignores_empty_list(client, service):
            return
        if self._published.get((client, service)) != tuple(members):
            self.quiescence.wake_dependents(view_topic(client, service))
        self._published[client, service] = tuple(members)
        if listener := self._publish_listeners.get((client, service)):
            listener()
        self._update_view(client, service, timed_by)

    def _on_publish(self, client: str, service: str, listener: Callable[[], None]) -> None:
        """Call a client's health checker whenever it gets a list of a service's instances, before it uses the list."""
        self._publish_listeners[client, service] = listener

    def _ignores_empty_list(self, client: str, service: str) -> bool:
        """Return whether a client keeps its last instances (`ignore_empty`). A process that starts remembers none."""
        components = (one for one in self._tables.model.components if getattr(one, "ignore_empty", False))
        if not any(service in getattr(one, "registered", ()) for one in components):
            return False
        host = self.hosts.find_host(client)
        return host.up and host.up_since_s < self.env.now

    def published(self, client: str, service: str) -> tuple[str, ...]:
        """Return the instances of a service that service discovery has given a client, including those that the client
        excludes from load balancing."""
        published = self._published.get((client, service))
        return tuple(self.instances_of(service_of_view(service), spare=False)) if published is None else published

    def cut_sessions(self, client: str, service: str, member: str) -> None:
        """Close a client's connections to an instance of a service. Pending calls on them end as `reset`."""
        self._views.close_connections(client, service, member)

    def leave_out(self, client: str, service: str, members: Collection[str]) -> None:
        """Set which of a service's discovered instances a client excludes from load balancing."""
        self._left_out[client, service] = frozenset(members)
        self._update_view(client, service)

    def _update_view(self, client: str, service: str, timed_by: TimerNames = ()) -> None:
        listed = self.published(client, service)
        left_out = self._left_out.get((client, service), frozenset())
        members = [member for member in listed if member not in left_out]
        if service_of_view(service) in self._tables.callees_with_locality.get(client, ()):
            self._views.set_unfiltered_view(client, service, listed)
            self.hints.note_list(client, service, len(listed))
        else:
            members = self.in_use(members)
            if members and (client, service) in self._regional_views:
                members = in_nearest_region(self.hosts, self._tables.model.network, client, members)
                region = self.hosts.find_host(members[0]).region
                listed = tuple(name for name in listed if self.hosts.find_host(name).region == region)
            if service_of_view(service) in self._tables.callees_with_server_filters.get(client, ()):
                reserve = self._tables.reserve_instances
                alike = [name for name in listed if not members or (name in reserve) == (members[0] in reserve)]
                self._views.set_unfiltered_view(client, service, alike)
        if self._views.publish(client, service, members) and service == service_of_view(service):
            self.record("views", "view", client, f"{service}: {' '.join(members)}", timed_by=timed_by)
            self.observe(PublishedView(self.env.now, client, service, tuple(members)))

    def in_use(self, healthy: list[str]) -> list[str]:
        """Return the healthy instances that take traffic: reserve instances only if there are no others."""
        reserve = self._tables.reserve_instances
        return [name for name in healthy if name not in reserve] or healthy if reserve else healthy

    def view(self, client: str, service: str) -> tuple[str, ...]:
        """Return the instances of a service that a client knows."""
        return self._views.known_instances(client, service)

    def views_of(self, client: str, service: str) -> list[str]:
        """Return the names of the server lists that a client keeps for a service: the list of all its instances, the
        list of those with a role (`db/replica`), or both."""
        return [view for view in self._tables.clients.get(client, ()) if service_of_view(view) == service]

    def clients_of(self, service: str) -> list[str]:
        """Return the callers of a service: instances by name, and traffic classes as `source:NAME`."""
        return list(self._tables.clients_by_callee.get(service, ()))

    def instances_of(self, service: str, *, spare: bool = True) -> list[str]:
        """Return all instances of a service; with `spare=False`, only those that run from the start."""
        found = self._tables.services[service]
        return [instance.name for instance in (found.all_instances if spare else found.instances)]

    def node_of(self, instance: str) -> str:
        return self._tables.model.nodes[int(self._tables.state["instance"][self._instance_row(instance)]["node"])].name

    def is_up(self, instance: str) -> bool:
        """Return whether a process is running. Use this only for logging: a simulated protocol could not know it."""
        return self.hosts.find_host(instance).up

    def boot_s(self, name: str) -> float:
        """Return the duration of an instance's last boot, in seconds."""
        return self.starts.boot_s.get(name, 0.0)

    def start_instance(self, name: str) -> None:
        """Start a spare instance (one that is off until started): it boots as its service's `start` says, and then
        joins the others."""
        self.spares.start(name)

    def stop_instance(self, name: str) -> None:
        """Gracefully stop an instance that was started on demand (a spare): it is asked to terminate, and exits after
        its service's `drain` time."""
        self.spares.stop(name)

    def route(self, service: str, share: float, labels: int = 0) -> None:
        """Route a share of all requests, and those with one of the `labels` (a bit mask), to a service's canaries. The
        change reaches all clients immediately."""
        row = self._service_row(service)
        row.canary_share, row.canary_labels = share, labels

    def hold_requests(self, service: str, for_s: float) -> Any:
        """Let calls to a service wait up to `for_s` seconds for an instance to appear while their client knows none.
        Return the service's table row, whose `held_area` accumulates the waiting time."""
        row = self._service_row(service)
        row.holds_for = for_s
        return row

    def load(self, service: str) -> dict[str, InstanceLoad]:
        """Return the last load that a monitor scraped from each instance of a service, with its age. The first call
        starts the monitor."""
        if service not in self._monitors:
            self._monitors[service] = LoadMonitor(self.env, self.hosts, service, self.instances_of(service))
        return self._monitors[service].loads()

    def terminate_instance(self, name: str) -> None:
        """Send SIGTERM to a process, so that its daemons deregister. The caller must stop the process later."""
        self.quiescence.wake_all()
        self.record("truth", "stopping", name)
        self.signal_instance(name, self.hosts.find_host(name).daemons)
        self.stops.mark_stopping(name)

    def crash_and_restart(self, name: str) -> None:
        """Kill an instance's process, and restart it after a back-off that grows with each crash."""
        self._restarts.restart(name)

    def signal_instance(self, name: str, daemons: Sequence[Daemon], *, closes_consumers: bool = True) -> None:
        """Send SIGTERM to an instance's process and to the given control-plane daemons on it.

        Without `closes_consumers`, its consumers go on until it ends, and neither commit nor leave their groups.
        """
        self.quiescence.wake_all()
        self.env.apply_control_action(loop.SIGN_OFF, self._instance_row(name), pc=int(not closes_consumers))
        host = self.hosts.find_host(name)
        for daemon in daemons:
            host.call_when_running(daemon.stopping, host.incarnation)

    def issue(self, client: str, to: str, then: Callable[[str], None], instance: str | None = None) -> None:
        """Send a request of a client (an instance, or `source:NAME`) through the network and the server's queue, now.

        `to` is an endpoint that the client calls anyway (`orders.place`), with that call's policy, and counts as such a
        call; its balancer picks the server, unless `instance` names one. Or it is one of `Model.probes` by its name,
        which goes to an `instance`. `then` gets the outcome, a word of `sim.kernel.state.codes`.
        """
        route = client, to, instance
        if route not in self._routes:
            self._routes[route] = self._find_route(*route)
        edge, caller, ordinal, stream, numbers = self._routes[route]
        key = operation_key(stream, next(numbers))
        self.env.begin_kernel_operation(loop.PROBE, edge, key, then, pc=caller, amount=ordinal)

    def _find_route(self, client: str, to: str, instance: str | None) -> ProbeRoute:
        tables, state = self._tables, self._tables.state
        if client.startswith(SOURCE):
            row, source = next(
                (-1 - n, number) for n, (group, number) in enumerate(tables.client_groups) if group.name == client
            )
            caller = SOURCE + tables.model.sources[source].name
        else:
            row = self._instance_row(client)
            caller = tables.model.services[int(state["instance"][row]["service"])].name
        if (edge := tables.probe_row.get(to)) is None:
            calls = tables.call_edges_of_client(caller)
            edge = calls[require_known(calls, to, f"call of {caller} to")]
        first = int(state["service"][int(state["edge"][edge]["service"])]["first_instance"])
        ordinal = NONE if instance is None else self._instance_row(instance) - first
        key = stream_key(tables.model.run.seed, tables.replication, f"probe/{client}/{to}/{instance}")
        return ProbeRoute(edge, row, ordinal, key, count())
