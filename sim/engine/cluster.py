"""The API by which faults, registries and user code change the running simulation."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import cached_property
from itertools import count
from typing import Any, NamedTuple

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.names import SOURCE
from sim.engine import loop
from sim.engine.clock import Environment
from sim.engine.control_messages import Mail
from sim.engine.daemons import Daemon, operation_key
from sim.engine.fault_injection import FaultInjector, InForce, _known  # noqa: F401 (re-exported)
from sim.engine.groups import Groups
from sim.engine.hosts import Hosts
from sim.engine.monitor import Load, Monitor
from sim.engine.observed.journal import Line
from sim.engine.pods import Pods
from sim.engine.quiescence import Calm
from sim.engine.spares import Spares
from sim.engine.stops import Stops
from sim.engine.views import Views, service_of
from sim.kernel.state.codes import NONE
from sim.model.checks import CHECKS
from sim.model.checks.events import Event, PublishedView


class Route(NamedTuple):
    """Where requests of the control plane go, of one client to one endpoint and instance, as the kernel knows it."""

    edge: int
    caller: int
    ordinal: int
    stream: np.uint64
    numbers: Iterator[int]


class Cluster(FaultInjector):
    """What failures, registries and a user's own processes may do to the running system. Acts happen at once. Those
    that give an `Undo` last until it is called, and may overlap."""

    def __init__(self, env: Environment) -> None:
        super().__init__(env)
        self.groups = Groups(env)
        """What members of replicated logs are told: `cluster.groups.leads("etcd-1", term=3)`."""
        self._routes: dict[tuple[str, str, str | None], Route] = {}
        self._monitors: dict[str, Monitor] = {}
        self.calm = Calm(env, lambda: self.mail.trace is not None)
        """Exchanges between daemons that rest."""
        self.components: dict[str, Any] = {}
        """What the model's components run as, by their names."""
        self.daemons: dict[str, Daemon] = {}
        """By address."""
        self.checks = [CHECKS[name]() for name in env.tables.model.checks]
        """Safety checkers that watch the run. Where there are none, nobody need make events for them."""
        self.journal: list[Line] = []
        """What the control plane did: (time in s, component, event, subject, detail)."""
        self._published: dict[tuple[str, str], tuple[str, ...]] = {}
        self._left_out: dict[tuple[str, str], frozenset[str]] = {}

    @cached_property
    def hosts(self) -> Hosts:
        """Where daemons run."""
        return Hosts(self.env, self.clock, self.record)

    @cached_property
    def mail(self) -> Mail:
        """Carries the daemons' messages."""
        return Mail(self.env, self._network)

    @cached_property
    def stops(self) -> Stops:
        """Ends instances as pods end."""
        return Stops(self, self._restarts.restart)

    @cached_property
    def pods(self) -> Pods:
        """Finds nodes for instances, where nodes are drained or added."""
        return Pods(self)

    @cached_property
    def _views(self) -> Views:
        return Views(self.env)

    def start_components(self) -> None:
        """Let the control plane begin: every component makes its daemons, then all of them start. From now on the
        journal tells who lives, whether daemons run there or not."""
        self.spares = Spares(self)
        """Instances that may be started and stopped."""
        self.env.on_life = self._follow
        for component in self._tables.model.components:
            component.start(self)
        for client, services in self._tables.clients.items() if self._tables.reserve else ():
            for service in services:
                self._show(client, service)
        for daemon in list(self.daemons.values()):
            if daemon.is_up:
                daemon.started()

    def _follow(self, act: int, row: int) -> None:
        self.calm.disturb()
        self.hosts.follow(act, row)
        self.spares.look()

    def component(self, name: str) -> Any:
        """What a component of the model runs as."""
        return self.components[_known(self.components, name, "component")]

    def daemon(self, address: str) -> Daemon:
        return self.daemons[_known(self.daemons, address, "daemon")]

    def record(self, component: str, event: str, subject: str, detail: str = "", at_s: float | None = None) -> None:
        """Add a line to the control plane's journal; of `at_s`, where only now it can be said what happened then."""
        line = Line(self.env.now if at_s is None else at_s, component, event, subject, detail)
        place = len(self.journal)
        while place and self.journal[place - 1].time_s > line.time_s:
            place -= 1
        self.journal.insert(place, line)

    def observe(self, event: Event) -> None:
        """Tell the run's safety checkers what has happened."""
        for check in self.checks:
            check.observe(event)

    def violations(self) -> list[str]:
        return [f"{check.name}: {sentence}" for check in self.checks for sentence in check.violations()]

    def publish(self, client: str, service: str, members: Sequence[str]) -> None:
        """From now on a client (an instance, or `source:NAME`) balances its calls to a service over exactly these
        instances, in this order. Of none: its calls end `unavailable`."""
        self._published[client, service] = tuple(members)
        self._show(client, service)

    def published(self, client: str, service: str) -> tuple[str, ...]:
        """The instances of a service that a client was told of, those among them that it leaves out."""
        told = self._published.get((client, service))
        return tuple(self.instances_of(service_of(service), spare=False)) if told is None else told

    def cut_sessions(self, client: str, service: str, member: str) -> None:
        """Close a client's connections to an instance of a service. What waits there for an answer is `reset`."""
        self._views.cut_sessions(client, service, member)

    def leave_out(self, client: str, service: str, members: Collection[str]) -> None:
        """Of all that it is told of, a client does not call these: exactly these, from now on."""
        self._left_out[client, service] = frozenset(members)
        self._show(client, service)

    def _show(self, client: str, service: str) -> None:
        listed = self.published(client, service)
        left_out = self._left_out.get((client, service), frozenset())
        members = [member for member in listed if member not in left_out]
        if service_of(service) in self._tables.levelled.get(client, ()):
            self._views.show_all(client, service, listed)
        else:
            members = self.in_use(members)
            if service_of(service) in self._tables.judged.get(client, ()):
                reserve = self._tables.reserve
                alike = [name for name in listed if not members or (name in reserve) == (members[0] in reserve)]
                self._views.show_all(client, service, alike)
        if self._views.publish(client, service, members) and service == service_of(service):
            self.record("views", "view", client, f"{service}: {' '.join(members)}")
            self.observe(PublishedView(self.env.now, client, service, tuple(members)))

    def in_use(self, healthy: list[str]) -> list[str]:
        """Of instances that somebody believes to be healthy, those in reserve only if there are no others."""
        reserve = self._tables.reserve
        return [name for name in healthy if name not in reserve] or healthy if reserve else healthy

    def view(self, client: str, service: str) -> tuple[str, ...]:
        """The instances of a service that a client knows."""
        return self._views.known(client, service)

    def views_of(self, client: str, service: str) -> list[str]:
        """What a client is told of a service: of all its instances, of those with a role (`db/replica`), or both."""
        return [view for view in self._tables.clients.get(client, ()) if service_of(view) == service]

    def clients_of(self, service: str) -> list[str]:
        """Who calls a service: instances, and sources as `source:NAME`."""
        return [client for client, services in self._tables.clients.items() if service in services]

    def instances_of(self, service: str, *, spare: bool = True) -> list[str]:
        """All that may ever run; without the `spare` ones, those that run from the start."""
        found = next(known for known in self._tables.model.services if known.name == service)
        return [instance.name for instance in (found.all_instances if spare else found.instances)]

    def node_of(self, instance: str) -> str:
        return self._tables.model.nodes[int(self._tables.state["instance"][self._instance(instance)]["node"])].name

    def is_up(self, instance: str) -> bool:
        """Does a process live? For records only: no protocol may ask it."""
        return self.hosts.find(instance).up

    def boot_s(self, name: str) -> float:
        """How long an instance booted before it was up."""
        return self.starts.boot_s.get(name, 0.0)

    def start_instance(self, name: str) -> None:
        """Start a spare instance: it boots, as its service's `start` says, and then joins the others."""
        self.spares.start(name)

    def stop_instance(self, name: str) -> None:
        """Stop a spare instance: it is told to end, and does so after its service's `drain`."""
        self.spares.stop(name)

    def route(self, service: str, share: float, labels: int = 0) -> None:
        """From now on all clients send this share of their requests to a service's canaries, and those with one of some
        labels (a bit for each). A mesh tells its proxies; that takes no time."""
        row = self._service(service)
        row.canary_share, row.canary_labels = share, labels

    def hold_requests(self, service: str, for_s: float) -> Any:
        """From now on an attempt waits for up to so long while its client knows no instance of a service. Returns the
        service's row, whose `held_area` adds these waits up."""
        row = self._service(service)
        row.holds_for = for_s
        return row

    def load(self, service: str) -> dict[str, Load]:
        """What a monitor knows of the instances of a service: those that answered it last, and how long ago that was.
        It begins to ask them with the first call."""
        if service not in self._monitors:
            self._monitors[service] = Monitor(self.env, self.hosts, service, self.instances_of(service))
        return self._monitors[service].loads()

    def terminate_instance(self, name: str) -> None:
        """Ask a process to end (SIGTERM): its daemons say good-bye. Whoever asks ends it later."""
        self.calm.disturb()
        self.record("truth", "stopping", name)
        self.signal_instance(name, self.hosts.find(name).daemons)
        self.stops.note(name)

    def signal_instance(self, name: str, daemons: Sequence[Daemon], *, closes_consumers: bool = True) -> None:
        """Send SIGTERM to a process and to these of its daemons.

        Without `closes_consumers`, its consumers go on until it ends, and neither commit nor leave their groups.
        """
        self.calm.disturb()
        self.env.control(loop.SIGN_OFF, self._instance(name), pc=int(not closes_consumers))
        host = self.hosts.find(name)
        for daemon in daemons:
            host.when_running(daemon.stopping, host.incarnation)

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
        self.env.begin(loop.PROBE, edge, key, then, pc=caller, amount=ordinal)

    def _find_route(self, client: str, to: str, instance: str | None) -> Route:
        tables, state = self._tables, self._tables.state
        if client.startswith(SOURCE):
            row, source = next(
                (-1 - n, of) for n, (crowd, of) in enumerate(tables.client_groups) if crowd.name == client
            )
            caller = SOURCE + tables.model.sources[source].name
        else:
            row = self._instance(client)
            caller = tables.model.services[int(state["instance"][row]["service"])].name
        if (edge := tables.probe_row.get(to)) is None:
            calls = tables.calls_of(caller)
            edge = calls[_known(calls, to, f"call of {caller} to")]
        first = int(state["service"][int(state["edge"][edge]["service"])]["first_instance"])
        ordinal = NONE if instance is None else self._instance(instance) - first
        key = stream_key(tables.model.run.seed, tables.replication, f"probe/{client}/{to}/{instance}")
        return Route(edge, row, ordinal, key, count())
