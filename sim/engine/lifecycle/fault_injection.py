"""The part of the `Cluster` API that injects faults into a running simulation."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from math import prod
from typing import Any, Literal

from sim.core.distributions import Distribution
from sim.core.errors import DsimError
from sim.engine.clock import Environment
from sim.engine.control.network_faults import NetworkFaults
from sim.engine.control.node_clocks import NodeClock
from sim.engine.control.quiescence import FastForwardTracker, records_topic
from sim.engine.kernel_loop import loop
from sim.engine.lifecycle.memory import MemoryPressureState, OomKiller
from sim.engine.lifecycle.starts import ColdStartRunner
from sim.engine.tables import devices
from sim.engine.tables.network import LinkChange
from sim.model import TargetKind, Undo


class ActiveEffects:
    """The values that overlapping faults apply to one target. `apply` receives all active values at each change, so the
    target returns exactly to its original state when they end."""

    def __init__(self, apply: Callable[[list[float]], object]) -> None:
        self._apply = apply
        self._numbers: list[float] = []

    def add(self, number: float) -> Undo:
        self._numbers.append(number)
        self._apply(self._numbers)

        def undo() -> None:
            self._numbers.remove(number)
            self._apply(self._numbers)

        return undo


class FaultInjector:
    """Crashes, pauses, slowdowns and network faults. Each takes effect at once and lasts until it is undone."""

    quiescence: FastForwardTracker
    """Tracks the daemons' periodic messages that are being skipped, so that a network fault can resume them. Set by
    `Cluster`."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._tables = env.tables
        self._slowed: dict[int, ActiveEffects] = {}
        self._paces: dict[str, ActiveEffects] = {}
        """The active speed factors of each instance."""
        self._error_shares: dict[str, ActiveEffects] = {}
        self._services_with_errors = set[str]()
        """The services of which a fault has made an instance return errors."""
        self._neighbours: dict[str, ActiveEffects] = {}
        """The cores that noisy neighbours demand on each node. Together they act as one neighbour."""
        self.starts = ColdStartRunner(env)
        self._clocks = {node.name: NodeClock(env, node.clock) for node in env.tables.model.nodes}
        self.episodes: list[tuple[str, float, float]] = []
        """The occurrences of faults so far: (name, start in s, end in s)."""
        self._fillings = MemoryPressureState(env)
        self._restarts = OomKiller(env, partial(self.crash, "instance"), self.episodes)
        env.on_full_memory = self._restarts.kill
        self._pauses: list[tuple[TargetKind, str, object]] = []
        """The active pauses, each with a unique token."""
        self._network = NetworkFaults(
            env.tables, lambda row, bytes_per_s: self.env.apply_control_action(loop.SET_SPEED, row, amount=bytes_per_s)
        )
        self._network.set_capacity = lambda row, bytes_per_s: self.env.apply_control_action(
            loop.SET_BANDWIDTH, row, amount=bytes_per_s
        )
        self._network.change_later = lambda delay_s, change: self.env.call_later(
            delay_s, self._apply_to_network, change
        )

    def _service_row(self, name: str) -> Any:
        """Return the row of a service."""
        names = [service.name for service in self._tables.model.services]
        return self._tables.state.service[names.index(require_known(names, name, "service"))]

    def _node_row(self, name: str) -> int:
        return _row_by_name(self._tables.node_row, name, "node")

    def _instance_row(self, name: str) -> int:
        return _row_by_name(self._tables.instance_row, name, "instance")

    def crash(self, kind: TargetKind, name: str) -> Undo:
        crash, restore = (
            (self.crash_node, self.restore_node) if kind == "node" else (self.crash_instance, self.restore_instance)
        )
        crash(name)
        return lambda: restore(name)

    def pause(self, kind: TargetKind, name: str) -> Undo:
        pause, resume = (
            (self.pause_node, self.resume_node) if kind == "node" else (self.pause_instance, self.resume_instance)
        )
        pause(name)
        self._pauses.append(mine := (kind, name, object()))

        def undo() -> None:
            if mine in self._pauses:
                self._pauses.remove(mine)
                resume(name)

        return undo

    def end_pauses(self, name: str) -> None:
        """End the pauses of an instance whose process has been replaced."""
        for pause in [pause for pause in self._pauses if pause[:2] == ("instance", name)]:
            self._pauses.remove(pause)
            self.resume_instance(name)

    def impair(
        self,
        senders: frozenset[str],
        receivers: frozenset[str],
        *,
        loss: float = 0.0,
        latency: Distribution | None = None,
    ) -> Undo:
        """Drop or delay messages from some locations (node names, or `source:NAME`) to others. With a `loss` of 1,
        messages in flight are dropped too."""
        return self._change_network(partial(self._network.impair, senders, receivers, loss, latency))

    def change_link(
        self,
        sender: str,
        receiver: str,
        *,
        down: bool = False,
        latency_factor: float = 1.0,
        bandwidth_factor: float = 1.0,
        loss: float = 0.0,
    ) -> Undo:
        """Take one direction of a link down, or change its latency, bandwidth or loss. In a graph, routes avoid a link
        that is down."""
        change = LinkChange((sender, receiver), down, latency_factor, bandwidth_factor, loss)
        return self._change_network(partial(self._network.change_link, change))

    def _change_links(self, changes: Sequence[LinkChange]) -> Undo:
        """Change several links at the same time."""
        return self._change_network(partial(self._network._change_links, changes))

    def _change_network(self, change: Callable[[], Undo]) -> Undo:
        """Apply a change to the network and return a function that undoes it. Skipped periodic messages, such as
        heartbeats, are resumed before both the change and its undoing."""
        return partial(self._apply_to_network, self._apply_to_network(change))

    def _apply_to_network[Result](self, change: Callable[[], Result]) -> Result:
        self.quiescence.wake_all()
        self.env.apply_control_action(loop.EXPAND_PLANS, 0)
        result = change()
        self.env.apply_control_action(loop.CHANGE_NETWORK, 0)
        return result

    def hide_address(self, service: str) -> Undo:
        """Make DNS lookups of a service fail."""

        def add_faults(count: int) -> None:
            self.quiescence.wake_dependents(records_topic(service))
            self._service_row(service).unresolved += count

        add_faults(1)
        return partial(add_faults, -1)

    def is_hidden(self, service: str) -> bool:
        """Return whether DNS lookups of a service currently fail."""
        return bool(self._service_row(service).unresolved > 0)

    def crash_node(self, name: str) -> None:
        """Crash a node silently, with everything on it. Crashes nest: it is up again after as many restores."""
        self.env.apply_control_action(loop.CRASH_NODE, self._node_row(name))
        self.starts.on_node_crash(name)

    def restore_node(self, name: str) -> None:
        self.starts.on_node_restore(name)
        self.env.apply_control_action(loop.RESTORE_NODE, self._node_row(name))

    def crash_instance(self, name: str) -> None:
        """Crash a process. Its pending calls are reset, and new ones are refused until it is restored."""
        self.env.apply_control_action(loop.CRASH_INSTANCE, self._instance_row(name))
        self.starts.on_instance_crash(name)

    def restore_instance(self, name: str) -> None:
        self.starts.on_instance_restore(name)
        self.env.apply_control_action(loop.RESTORE_INSTANCE, self._instance_row(name))

    def pause_node(self, name: str) -> None:
        """Pause a node: its processes stop, and incoming messages wait. Pauses nest, as crashes do."""
        self.env.apply_control_action(loop.PAUSE_NODE, self._node_row(name))

    def resume_node(self, name: str) -> None:
        self.env.apply_control_action(loop.RESUME_NODE, self._node_row(name))

    def pause_instance(self, name: str) -> None:
        """Pause a process: it computes nothing, and incoming messages wait until it resumes."""
        self.env.apply_control_action(loop.PAUSE_INSTANCE, self._instance_row(name))

    def resume_instance(self, name: str) -> None:
        self.env.apply_control_action(loop.RESUME_INSTANCE, self._instance_row(name))

    def slow_node(self, name: str, factor: float) -> Undo:
        """Run a node's cores at `factor` times their speed. Overlapping factors multiply."""
        return self._slow_node_row(self._node_row(name), factor)

    def slow_instance(self, name: str, factor: float) -> Undo:
        """Run a process at `factor` times its speed, including its `io` steps. Waits in progress end as planned.
        Overlapping factors multiply."""
        row, control = self._instance_row(name), self.env.apply_control_action
        if name not in self._paces:
            self._paces[name] = ActiveEffects(lambda factors: control(loop.SET_PACE, row, amount=prod(factors)))
        return self._paces[name].add(factor)

    def _fail_requests(self, service: str, name: str, share: float) -> Undo:
        """Make an instance answer a share of its requests with an error. Overlapping faults draw independently."""
        row = self._tables.state["instance"][self._instance_row(name)]

        def apply(shares: list[float]) -> None:
            row["error_share"] = 1.0 - prod(1.0 - one for one in shares)

        self._services_with_errors.add(service)
        return self._error_shares.setdefault(name, ActiveEffects(apply)).add(share)

    def slow_disk(self, name: str, factor: float) -> Undo:
        """Run a node's disk at `factor` times its speed. Overlapping factors multiply."""
        self._node_row(name)
        disk = _row_by_name(self._tables.disk_row, name, "disk of node")
        return self._slow_node_row(int(self._tables.state["instance"][disk]["node"]), factor)

    def _slow_node_row(self, row: int, factor: float) -> Undo:
        if row not in self._slowed:
            speed, control = float(self._tables.state["node"][row]["speed"]), self.env.apply_control_action
            self._slowed[row] = ActiveEffects(
                lambda factors: control(loop.SET_SPEED, row, amount=speed * prod(factors))
            )
        return self._slowed[row].add(factor)

    def stress_node(self, name: str, cores: float) -> Undo:
        """Add a noisy neighbour that competes for `cores` of a node's cores, as another instance would."""
        node, state = self._node_row(name), self._tables.state
        if name not in self._neighbours:
            state["now"] = self.env.now
            row, control = devices.add_noisy_neighbour(state, node), self.env.apply_control_action
            self._neighbours[name] = ActiveEffects(lambda demands: control(loop.SET_CORES, row, amount=sum(demands)))
        return self._neighbours[name].add(cores)

    def fill_memory(self, kind: Literal["node", "instance"], name: str, size_bytes: float) -> Undo:
        """Occupy extra memory on a node or in an instance. An instance releases it when it dies."""
        row = self._node_row(name) if kind == "node" else self._instance_row(name)
        return self._fillings.fill(kind, name, row, size_bytes)

    def clock(self, node: str) -> NodeClock:
        """The clocks that processes on a node read."""
        self._node_row(node)
        return self._clocks[node]


def _row_by_name(rows: dict[str, int], name: str, kind: str) -> int:
    return rows[require_known(rows, name, kind)]


def require_known(names: Collection[str], name: str, kind: str) -> str:
    if name not in names:
        raise DsimError(f"{kind} {name!r} does not exist; there are: {', '.join(names)}")
    return name
