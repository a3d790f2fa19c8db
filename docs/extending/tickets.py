"""A store: `stores: {ids: {tickets: {batch: 1000}}}` — a server that hands out numbers. Services call `ids`."""

from dataclasses import dataclass, replace

from sim.core.distributions import Parameter
from sim.model import Endpoint
from sim.model.machines import Threads
from sim.model.steps import HookedStep, register
from sim.model.steps.hooked import Hooked
from sim.systems.registries import setting
from sim.systems.stores import Store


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
class Tickets(Store):
    kind = "tickets"
    versions = {"2.0": {}, "1.0": {"batch": 1}}  # tickets@1.0 reserves each number by itself
    keeps = "numbers"
    nodes: tuple[str, ...] | None = setting(
        "names",
        "the store's placement: groups of nodes that it runs on",
        None,
    )
    batch: int = setting("integer", "numbers that it reserves at a time", 1000, at_least=1)

    def services(self, scope):
        return (replace(scope.servers(1, self.nodes), concurrency=Threads(workers=1)),)

    def endpoints(self):
        return (Endpoint("next", (Hooked("take_ticket", {"batch": self.batch}),)),)
