"""Index the users of all stores in one pass, so that resolving a store does not search every service."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from sim.model import Service, Source
from sim.model.steps.cached import Cached
from sim.model.steps.lock import lock_steps_in
from sim.model.steps.step import walk_steps
from sim.scenario.calls.calls import iter_calls_with_policies


class StoreUsers:
    """The services that use each registry or store, and the endpoints that they call."""

    def __init__(self, services: Sequence[Service], sources: Sequence[Source]) -> None:
        self._services = services
        self._endpoints = defaultdict[str, set[str]](set)
        for _, (callee, endpoint), _ in iter_calls_with_policies(services, sources):
            self._endpoints[callee].add(endpoint)
        self.called = set(self._endpoints)
        """The services and stores that have callers."""
        position = {service.name: number for number, service in enumerate(services)}
        self._users = defaultdict[str, set[int]](set)
        for service in services:
            for store, user in _uses(service):
                if user in position:
                    self._users[store].add(position[user])

    def endpoints_called(self, store: str) -> set[str]:
        """Return the endpoints of a store that any traffic, service or new version of a service calls."""
        return self._endpoints[store]

    def services_using(self, store: str) -> list[Service]:
        """Return the services that call a store, take its locks, consume its queues, or whose responses it caches.

        They are in the order of the scenario.
        """
        return [self._services[number] for number in sorted(self._users[store])]


def peers_of_services(services: Sequence[Service]) -> Iterator[tuple[str, str]]:
    """Yield pairs of services and stores that exchange messages. A pair may occur several times."""
    yield from ((caller, callee) for (_, caller), (callee, _), _ in iter_calls_with_policies(services, ()))
    for service in services:
        yield from ((service.name, store) for store, user in _uses(service) if user == service.name)


def _uses(service: Service) -> Iterator[tuple[str, str]]:
    """Yield a pair (store, user) for each use of a store that a service declares."""
    yield from ((lock.store, service.name) for lock in lock_steps_in(service.steps))
    yield from ((queue.broker, service.name) for queue in service.consumes)
    for step in walk_steps(service.steps):
        yield from ((call.service, service.name) for call in step.calls_made())
        if isinstance(step, Cached):
            yield step.ask.service, service.name
            yield step.ask.service, step.call.service
