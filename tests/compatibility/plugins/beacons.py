"""A registry: `registry: {beacons: {patience: 3s}}` — each second, instances tell their clients that they live."""

from dataclasses import dataclass

from sim.engine.daemons import Daemon
from sim.registries import Registry, setting


class Beacon(Daemon):
    def started(self):
        self.every(1.0, lambda: [self.send(ear.address, "here") for ear in self.ears], first_s=self.uniform())


class Ear(Daemon):
    def started(self):
        self.service = self.address.partition("/")[2]
        self.heard = dict.fromkeys(self.cluster.instances_of(self.service, spare=False), self.clock_s)
        self.every(1.0, self.look)

    def received(self, sender, message):
        self.heard[sender.partition("/")[0]] = self.clock_s

    def look(self):
        alive = [instance for instance, at_s in self.heard.items() if self.clock_s - at_s < self.patience_s]
        self.cluster.publish(self.host, self.service, alive)


@dataclass(frozen=True)
class Beacons(Registry):
    kind = "beacons"
    patience_s: float = setting("duration", "silence after which an instance counts as dead", 3.0, above=0)

    def start(self, cluster):
        for service in self.registered:
            ears = [Ear(cluster, client, service) for client in cluster.clients_of(service)]
            for ear in ears:
                ear.patience_s = self.patience_s
            for instance in cluster.instances_of(service):
                Beacon(cluster, instance, "beacon").ears = ears
