"""Describe the queues between traced producers and consumers."""

from collections.abc import Iterable
from typing import Any

from sim.importers.fitting.assumptions import peak_concurrency
from sim.importers.fitting.from_traces.handlers import HandlerFitter
from sim.importers.fitting.spans.traffic import TracedTraffic
from sim.importers.known import Basis, Fact, SystemFacts, UncertainRange
from sim.model.messaging import MOST_PREFETCH
from sim.systems.stores.store import broker_for_traces

BUSY_PER_S = 500.0


def add_queues(system: SystemFacts, handlers: HandlerFitter, traffic: TracedTraffic, endpoints: Iterable[int]) -> None:
    """Add a broker with a queue for each of these endpoints that receives messages, and their `consume` keys."""
    recording, called = handlers.recording, set[int]().union(*handlers.called.values())
    consumers = [number for number in endpoints if number in called and recording.endpoints[number].role == "consumes"]
    if not consumers:
        return
    per_s = sum(len(handlers.visits_of[number]) for number in consumers) * traffic.scale / traffic.length_s
    broker = broker_for_traces(recording.brokers).stand_in([*map(recording.queue_name, consumers)], per_s > BUSY_PER_S)
    why = "represents your broker: a queue for each consumer"
    system.sections["stores", handlers.broker] = Fact(broker, why, Basis.ASSUMED)
    for number in consumers:
        endpoint, queue = recording.endpoints[number], f"{handlers.broker}.{recording.queue_name(number)}"
        part = system.parts[endpoint.service]
        part.keys.setdefault("consume", Fact({}, "", Basis.OBSERVED)).value[queue] = _settings(handlers, number)
        if (capacity := handlers.waiting.by_endpoint.get(number)) and not capacity.workers:
            part.unknowns[f"consume.{queue}.prefetch"] = UncertainRange(
                min(peak_concurrency(capacity, traffic) + 1, MOST_PREFETCH),
                None,
                f"how many messages {endpoint} can handle at once",
                "its configuration or one load test",
            )


def _settings(handlers: HandlerFitter, number: int) -> dict[str, Any]:
    """Return an entry of `consume`. A consumer that shares a service has no threads, so its prefetch limits it."""
    endpoint, is_merged = handlers.recording.endpoints[number], number in handlers.recording.merged_from
    capacity = handlers.waiting.by_endpoint.get(number) or handlers.waiting.capacities[endpoint.service]
    settings: dict[str, Any] = {"endpoint": endpoint.name} if is_merged else {}
    if capacity.workers and (is_merged or capacity.instances > 1):
        settings["prefetch"] = capacity.workers
    if handlers.recording.visits.failed[handlers.visits_of[number]].any():
        settings["failed"] = "discard"
    return settings
