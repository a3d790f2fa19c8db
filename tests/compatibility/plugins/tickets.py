"""A store: `stores: {ids: {tickets: {batch: 1000}}}` — a server that hands out numbers. Services call `ids`."""

from dataclasses import dataclass, replace

from sim.distributions import Parameter
from sim.machines import Threads
from sim.model import Endpoint
from sim.registries import Registry, setting
from sim.steps import HookedStep, register
from sim.steps.hooked import Hooked


@register
class TakeTicket(HookedStep):
    """Takes a number. When none is left, the server first reserves a batch on disk, which takes 5 ms."""

    name = "take_ticket"
    parameters = {"batch": Parameter("integer", "numbers in a batch", default=1000, at_least=1)}
    client_state = {"left": "i8"}  # of the server; gone when it crashes

    def enter(client):
        client.left = client.left - 1 if client.left > 0 else client.batch - 1
        return 0.005 if client.left == client.batch - 1 else 0.0


@dataclass(frozen=True)
class Tickets(Registry):
    kind = "tickets"
    versions = {"2.0": {}, "1.0": {"batch": 1}}  # tickets@1.0 reserves each number by itself
    is_registry, is_store = False, True
    keeps = "numbers"
    nodes: tuple[str, ...] | None = setting("names", "groups of nodes that it runs on", None)
    batch: int = setting("integer", "numbers that it reserves at a time", 1000, at_least=1)

    def services(self, scope):
        return (replace(scope.servers(1, self.nodes), concurrency=Threads(workers=1)),)

    def endpoints(self):
        return (Endpoint("next", (Hooked("take_ticket", {"batch": self.batch}),)),)
