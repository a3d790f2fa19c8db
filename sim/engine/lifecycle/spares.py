"""Instances that autoscalers and rollouts can start and stop. Spare instances are off until started.

Starting takes the service's `start` time. A stopped instance receives SIGTERM, keeps serving for the service's `drain`,
and then ends. Its registry sees both like any other start and stop. Without a registry, clients know an instance from
when it is up until it receives SIGTERM.
"""

from collections import Counter
from collections.abc import Callable
from typing import TYPE_CHECKING

from sim.core.errors import DsimError
from sim.engine.observed.journal import AUTOSCALER, DESIRED

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


class SpareInstances:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        model = cluster.env.tables.model
        self._service = {instance.name: service for service in model.services for instance in service.elastic}
        self._service_of = {i.name: service.name for service in model.services for i in service.all_instances}
        self._listed = {service for directory in model.directories for service in directory.services}
        """Services that are found through a registry."""
        kubernetes = [directory for directory in model.directories if directory.kind == "kubernetes"]
        self._probed = {service for directory in kubernetes for service in directory.services}
        self._off = {instance.name for service in model.services for instance in service.spare}
        for name in self._service:
            if name in self._off:
                cluster.record("truth", "off", name)
        self._joining: list[str] = []
        """Started instances that clients must learn about once they are up, in start order."""
        self._desired: dict[str, Counter[str | None]] = {}
        """What the autoscaler of each service last asked for, by region."""
        self.canaries = {
            i.name for service in model.services for one in service.versions for i in one.new_instances[: one.canaries]
        }
        self.listeners: list[Callable[[str, str, bool], None]] = []
        """Callbacks for an instance that has come up or is about to end."""

    def start(self, name: str) -> None:
        """Start an instance that is off until needed (a spare), unless it is running or still terminating."""
        self._require_spare_instance(name)
        if name in self._off:
            self._off.remove(name)
            self._cluster.pods.note_start(name)
            self._joining.append(name)
            self._cluster.hosts.find_host(name).is_wanted = True
            self._cluster.record("truth", "starting", name)
            self._cluster.restore_instance(name)

    def is_off(self, name: str) -> bool:
        return name in self._off

    def may_stop(self, name: str) -> bool:
        return name in self._service

    def stop(self, name: str) -> None:
        """Stop an instance, unless it is already off or terminating."""
        self._require_spare_instance(name)
        host = self._cluster.hosts.find_host(name)
        if host.is_wanted:
            host.is_wanted = False
            self._cluster.pods.note_stop(name)
            if name in self._joining:
                self._joining.remove(name)
            self._notify_listeners(name, is_there=False)
            if self._cluster.stops.has_stop_settings(name):
                self._cluster.stops.delete_pod(name, lambda: self._finish_stopping(name))
                return
            self._cluster.terminate_instance(name)
            drain_s = self._cluster.stops.version_of(name).drain_s
            self._cluster.env.call_later(drain_s if host.up else 0.0, self._finish_stopping, name)

    def on_lifecycle_change(self) -> None:
        """After any crash or restart, report the newly started instances that are now up to `listeners`, and add them
        to the server lists of clients that use no registry."""
        for name in [name for name in self._joining if self._cluster.hosts.find_host(name).up]:
            self._joining.remove(name)
            self._notify_listeners(name, is_there=True)
        if self._service:
            self._cluster.pods.schedule_soon()

    def make_elastic(self, service: str) -> None:
        """Allow all instances of a service to be stopped."""
        model = next(one for one in self._cluster.env.tables.model.services if one.name == service)
        self._service = {instance.name: model for instance in model.all_instances} | self._service
        self._cluster.pods.least[service] = 0

    def note_desired(self, service: str, count: int, region: str) -> None:
        """Log the instances that the autoscalers of a service ask for in all its regions, if that has changed."""
        before = sum(self._desired[service].values()) if service in self._desired else None
        if service not in self._desired:
            initial = self._cluster.instances_of(service, spare=False) if region else ()
            self._desired[service] = Counter(self._cluster.hosts.find_host(name).region for name in initial)
        self._desired[service][region] = count
        if (total := sum(self._desired[service].values())) != before:
            self._cluster.record(AUTOSCALER, DESIRED, service, str(total))

    def is_ready(self, name: str) -> bool:
        """Return whether an instance is up and, under Kubernetes, has passed its readiness probe."""
        service = self._service_of[name]
        clients = self._cluster.clients_of(service) if service in self._probed else []
        is_known = not clients or any(name in self._cluster.published(client, service) for client in clients)
        return is_known and self._cluster.hosts.find_host(name).up

    def _finish_stopping(self, name: str) -> None:
        self._off.add(name)
        self._cluster.pods.note_end(name)
        if not self._cluster.hosts.find_host(name).up:  # it was booting, or dead
            self._cluster.record("truth", "off", name)
        self._cluster.crash_instance(name)
        self._cluster.pods.schedule_soon()

    def _notify_listeners(self, name: str, *, is_there: bool) -> None:
        service = self._service[name].name
        for listener in self.listeners:
            listener(service, name, is_there)
        for client in self._cluster.clients_of(service) if service not in self._listed else ():
            known = [other for other in self._cluster.published(client, service) if other != name]
            self._cluster.publish(client, service, [*known, name] if is_there else known)

    def _require_spare_instance(self, name: str) -> None:
        if name not in self._service:
            there = ", ".join(self._service) or "none; write e.g. spare: 2 in its service"
            raise DsimError(f"{name!r} is not a spare instance; there are: {there}")
