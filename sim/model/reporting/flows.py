"""The flows of a model: the kinds of work that are counted, timed and judged apart from each other."""

from collections.abc import Iterable, Sequence

from sim.core.names import Endpoint, FlowName
from sim.model.services import Service
from sim.model.sources import Source


def message_flows(services: Sequence[Service]) -> dict[str, list[FlowName]]:
    """Return, for each backlog that is consumed, the flow of each kind of job by its ordinal.

    Kinds that the same endpoint handles are one flow. Services that compete for a backlog share its flows.
    """
    handlers: dict[str, list[list[Endpoint]]] = {}
    queues: dict[str, Endpoint] = {}
    for service in services:
        for one in service.consumes:
            backlog = one.backlog(service.name)
            queues[backlog] = Endpoint(one.broker, one.queue)
            handlers.setdefault(backlog, []).append([Endpoint(service.name, name) for name in one.endpoints])
    return {
        backlog: [FlowName(str(queues[backlog]), ends) for ends in zip(*by_service, strict=True)]
        for backlog, by_service in handlers.items()
    }


def channel_flow(service: str, channel: str, workers: str) -> FlowName:
    return FlowName(str(Endpoint(service, channel)), (Endpoint(service, workers),))


def relay_flow(relay: Endpoint) -> FlowName:
    return FlowName("outbox", (relay,))


def flows_of(services: Sequence[Service], sources: Iterable[Source], relays: Iterable[Endpoint]) -> list[FlowName]:
    """Return all flows, those of requests first."""
    requests = [FlowName(one.name, (Endpoint(to.service, to.endpoint),)) for one in sources for to in one.targets]
    messages = [flow for flows in message_flows(services).values() for flow in flows]
    channels = [
        channel_flow(service.name, channel, pool.name)
        for service in services
        for pool in service.workers
        for channel in pool.channels
    ]
    return list(dict.fromkeys([*requests, *messages, *channels, *map(relay_flow, relays)]))
