"""Follow a simulation through a window, and log each change of an instance's state.

A daemon shows its state by `_visible_state`. A compiled store joins in by a component's `_inspect(writer)`.
"""

from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from sim.engine.control.hosts import Host
from sim.engine.control.log_entries import Event, State, Value
from sim.engine.inspection.commits import CommitInspector
from sim.engine.inspection.labels import EXPIRED_LEASES
from sim.engine.inspection.processes import abridged_state
from sim.engine.inspection.replicated_logs import LogInspector
from sim.engine.inspection.values import ValueInspector
from sim.engine.inspection.writer import EventWriter
from sim.engine.observed.journal import TRUTH, VIEW, JournalEntry
from sim.kernel.state.tables import annex
from sim.model import Model
from sim.model.steps.guard import Guard
from sim.model.steps.step import walk_steps

if TYPE_CHECKING:
    from sim.engine.simulation import Simulation


def view_label(service: str) -> str:
    return f"servers of {service}"


class _HeldLock(NamedTuple):
    token: str
    has_expired: bool = False


def _lock_fields(held: dict[str, _HeldLock]) -> State:
    fields: dict[str, Value] = {f"holds lock {key}": f"token {lock.token}" for key, lock in held.items()}
    return fields | {EXPIRED_LEASES: tuple(key for key, lock in held.items() if lock.has_expired) or None}


def _guarding_instances(model: Model) -> dict[str, list[str]]:
    """Return the instances that guard each resource. They share its highest token."""
    instances = defaultdict[str, list[str]](list)
    for service in model.services:
        for step in walk_steps(step for endpoint in service.endpoints for step in endpoint.steps):
            if isinstance(step, Guard):
                instances[step.resource] += [instance.name for instance in service.instances]
    return instances


class Inspector(EventWriter):
    def __init__(self, simulation: Simulation, from_s: float, until_s: float, add: Callable[[Event], None]) -> None:
        super().__init__(simulation, from_s, until_s, add)
        self._held_locks: dict[str, dict[str, _HeldLock]] = defaultdict(dict)
        self._journal_length = 0
        self._guards, self._highest_tokens = _guarding_instances(simulation.model), dict[str, State]()
        self._values = self.runtime and ValueInspector(self, self.runtime.network.commands)
        for host in self.cluster.hosts.of.values():  # timers keep this method, so it is wrapped before any is set
            vars(host)["call_when_running"] = partial(self._call_at_host, host)
        if simulation.tracer:
            simulation.tracer.include_detached_tasks()
        self.env.call_later(from_s, self._begin)

    def _begin(self) -> None:
        self.tables.state["is_observed"] = 1
        self._changed_hosts = dict.fromkeys(self.cluster.hosts.of.values())
        for entry in self.cluster.journal:
            self._note_lock(entry)
        self._journal_length = len(self.cluster.journal)
        self._read_changes()
        LogInspector(self)
        if self.cluster.effects:
            CommitInspector(self, self.cluster.effects)
        for component in self.cluster.components.values():
            if hasattr(component, "_inspect"):
                component._inspect(self)
        if self.runtime:
            self.runtime.scheduler.after_turn.append(self._read_process)
        vars(self.env)["run_kernel"] = partial(self._run_kernel, self.env.run_kernel)
        self.env.on_signals = partial(self._take_signals, self.env.on_signals)

    def _call_at_host(self, host: Host, *arguments: Any) -> None:
        self._changed_hosts[host] = None
        Host.call_when_running(host, *arguments)

    def _take_signals(self, take: Callable[[], object]) -> None:
        self._read_observations()  # the handlers of the signals may reuse rows
        take()

    def _run_kernel(self, run: Callable[[float], bool], horizon_s: float) -> bool:
        """Time passes only in the kernel, so all changes of the present moment are read before it runs."""
        self._read_observations()
        self._read_changes()
        return run(horizon_s)

    def _read_observations(self) -> None:
        state = self.tables.state
        if count := state["observations"]:
            state["observations"] = 0
            for kind, row, value in annex(state)["observation"][:count].tolist():
                for handle in self.handlers[kind]:
                    handle(row, value)

    def _read_changes(self) -> None:
        for entry in self.cluster.journal[self._journal_length :]:
            self._note_lock(entry)
            self.mark_changed(entry.subject)
        self._journal_length = len(self.cluster.journal)
        if self._values and self.is_open:
            self._values.read()
        changed, self._changed_hosts = self._changed_hosts, {}
        for host in changed if self.is_open else ():
            status = ("paused" if host.paused else None) if host.up else "down" if host.is_wanted else "off"
            self.set_state(host.name, TRUTH, {"status": status})
            for daemon in host.daemons:
                state = daemon._visible_state() if host.up else daemon._durable_state()
                self.set_state(host.name, daemon.address.partition("/")[2], state)
            for read in self.host_readers:
                read(host.name)
            self.set_state(host.name, "held locks", _lock_fields(self._held_locks[host.name]))
            self.set_state(host.name, "guard", self._highest_tokens.get(host.name, {}))
            services = self.tables.clients.get(host.name, ()) if host.up else ()
            views = {view_label(name): self.cluster._views.known_instances(host.name, name) for name in services}
            self.set_state(host.name, VIEW, views)
            self._read_process(host.name)

    def _note_lock(self, entry: JournalEntry) -> None:
        """Follow what clients believe. A lock that has `expired` at its store is still held in its client's eyes."""
        held, key = self._held_locks[entry.subject], entry.key
        if entry.component == TRUTH and entry.event in ("down", "off"):
            held.clear()
        elif entry.is_lock_event:
            token = entry.detail.split()[1]
            is_held = key in held and held[key].token == token
            if entry.event == "acquired" or (entry.event == "expired" and is_held):
                held[key] = _HeldLock(token, has_expired=entry.event == "expired")
            elif entry.event in ("released", "lost") and is_held:
                del held[key]
            elif entry.event == "accepted":
                for name in self._guards[entry.component]:
                    self._highest_tokens[name] = {"highest token": f"{token} for {key}"}
                    self.mark_changed(name)

    def _read_process(self, name: str) -> None:
        if self.runtime and name in self.runtime.hosts and self.is_open:
            life = self.runtime.hosts[name].life
            self.set_state(
                name, "attributes", abridged_state(life.process) if life and life.process is not None else {}
            )
