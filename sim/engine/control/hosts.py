"""Hosts of the control plane: where daemons run, whether they are up, and what is deferred while they are paused.

A host is an instance, which faults affect like any process, or a traffic source, which never fails. Each restart begins
a new incarnation; the timers and callbacks of earlier ones are dropped.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol

from sim.core.errors import DsimError
from sim.engine.clock import Environment
from sim.engine.control.node_clocks import NodeClock
from sim.engine.kernel_loop import loop

if TYPE_CHECKING:
    from sim.engine.daemons import Daemon

HOSTS_MOST = 1 << 24


class SkippingTimer(Protocol):
    """A periodic timer that skips the ticks at which nothing is due: `sim.engine.control.timers.PeriodicTimer`."""

    def stop_skipping_ticks(self) -> None: ...


@dataclass(eq=False)
class Host:
    """A place where control-plane code runs: one process of the model, or one traffic source."""

    name: str
    place: str
    """The host's node, or `source:NAME`: the location that network faults target."""
    site: str | None
    """The host's site, or None if there is no network between it and its peers."""
    clock: NodeClock
    number: int
    region: str = ""
    up: bool = True
    is_wanted: bool = True
    """False for a spare instance that has been stopped or is stopping."""
    node_up: bool = True
    paused: bool = False
    incarnation: int = 0
    up_since_s: float = 0.0
    daemons: list[Daemon] = field(default_factory=list)
    pauses: list[tuple[float, float]] = field(default_factory=list)
    """The start and end of each pause, on the node's monotonic clock."""
    paused_at_s: float = 0.0
    skipping_timers: dict[SkippingTimer, None] = field(default_factory=dict)
    """The periodic timers that skip ticks without work."""
    held: list[Callable[[], None]] = field(default_factory=list)
    """The callbacks deferred while the process is paused, in order."""

    def __post_init__(self) -> None:
        self.rank = self.number * HOSTS_MOST
        """Tie-breaker that orders this host's timers among events with the same timestamp. Messages to the host come
        after its timers, ordered by sender."""

    @property
    def is_running(self) -> bool:
        return self.up and not self.paused

    def set_paused(self, paused: bool) -> None:
        self.paused = paused
        if paused:
            for timer in list(self.skipping_timers):
                timer.stop_skipping_ticks()
            self.paused_at_s = self.clock.monotonic()
        else:
            self.pauses.append((self.paused_at_s, self.clock.monotonic()))

    def call_when_running(self, act: Callable[..., object], incarnation: int, *arguments: Any) -> None:
        """Call a function now, or when the process resumes. Skip it if the process has died since `incarnation`."""
        if incarnation != self.incarnation or not self.up:
            return
        if self.paused:
            self.held.append(partial(self.call_when_running, act, incarnation, *arguments))
        else:
            act(*arguments)


class HostTable:
    def __init__(
        self, env: Environment, clock: Callable[[str], NodeClock], record: Callable[[str, str, str, str], None]
    ) -> None:
        self.env = env
        self._record = record
        model, tables = env.tables.model, env.tables
        nodes = {node.name: node for node in model.nodes}
        self.of: dict[str, Host] = {}
        self._on_node: dict[int, list[str]] = {}
        for service in model.services:
            spare = {instance.name for instance in service.spare}
            for instance in service.all_instances:
                node = nodes[instance.node]
                up = instance.name not in spare
                place = node.name, node.site, clock(node.name), len(self.of) + 1, node.region or ""
                self.of[instance.name] = Host(instance.name, *place, up=up, is_wanted=up)
                self._on_node.setdefault(tables.node_row[node.name], []).append(instance.name)
        for group, _ in model.client_groups:
            self.of[group.name] = Host(
                group.name, group.name, group.site, NodeClock(env, None), len(self.of) + 1, group.region
            )
        self._names = list(tables.instance_row)

    def find_host(self, name: str) -> Host:
        if name not in self.of:
            raise DsimError(f"there is no instance or source called {name!r}; there are: {', '.join(self.of)}")
        return self.of[name]

    def on_lifecycle_change(self, act: int, row: int) -> None:
        """Update the hosts that a crash, restart, pause or resume affected (see `Environment.on_life`)."""
        on_node = act in (loop.CRASH_NODE, loop.RESTORE_NODE, loop.PAUSE_NODE, loop.RESUME_NODE)
        for name in self._on_node.get(row, ()) if on_node else self._names[row : row + 1]:
            self._synchronize(self.of[name])

    def _synchronize(self, host: Host) -> None:
        """Synchronize a host with its state in the kernel."""
        state, row = self.env.tables.state, self.env.tables.instance_row[host.name]
        instance = state["instance"][row]
        node = state["node"][int(instance["node"])]
        host.node_up = not node["down"]
        up = host.node_up and not instance["down"]
        paused = bool(instance["paused"] or node["paused"])
        if up != host.up:
            self._mark_down(host) if host.up else self._mark_up(host)
        if paused != host.paused:
            host.set_paused(paused)
            self._record("truth", "paused" if paused else "resumed", host.name, "")
            if not paused:
                held, host.held = host.held, []
                for act in held:
                    act()

    def _mark_down(self, host: Host) -> None:
        host.up = False
        host.incarnation += 1
        host.held, host.skipping_timers = [], {}
        ended = "down" if host.is_wanted else "off"
        self._record("truth", ended, host.name, "process" if host.node_up else "host")
        for daemon in host.daemons:
            daemon.handle_process_death()

    def _mark_up(self, host: Host) -> None:
        host.up, host.up_since_s = True, self.env.now
        self._record("truth", "up", host.name, "")
        for daemon in host.daemons:
            daemon.started()
