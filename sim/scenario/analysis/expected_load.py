"""The limits that runs do not measure. `select` computes their utilization from the demand that the analysis gives."""

import math
from collections import defaultdict
from collections.abc import Iterator

from sim.core.station_kinds import ComputedLimit
from sim.model import Model
from sim.scenario.analysis.demand import ModelFlows
from sim.scenario.analysis.operational import OperationalAnalysis


def _batch_sizes(model: Model) -> dict[tuple[str, str], int]:
    """Return the number of messages in a full delivery, by queue and consuming service."""
    return {
        (f"{one.broker}.{one.queue}", service.name): one.how.batch_size
        for service in model.services
        for one in service.consumes
    }


def _counted_per_s(analysis: OperationalAnalysis, flows: ModelFlows) -> dict[str, float]:
    """Return each endpoint's requests per second as a run counts them: messages, where the analysis has batches."""
    batch_sizes, counted = _batch_sizes(analysis.model), defaultdict[str, float](float)
    for name, handler in analysis.handlers.items():
        executions_per_s = float(flows.visits(name) @ analysis.wanted)
        counted[handler.text] += executions_per_s
        for edge in handler.edges:
            if (size := batch_sizes.get((edge.caller, edge.service), 1)) > 1:
                counted[".".join(edge.callee)] += executions_per_s * edge.attempts * (size - 1)
    return counted


def computed_limits(analysis: OperationalAnalysis) -> Iterator[ComputedLimit]:
    """Yield the stations that runs do not measure."""
    flows = ModelFlows(analysis.model, analysis.handlers, analysis.traffic, analysis.times)
    stations, rates, counted_per_s = analysis.stations, analysis.wanted, _counted_per_s(analysis, flows)
    instances = {service.name: tuple(i.name for i in service.instances) for service in analysis.model.services}
    for kind, name, capacity, demand, endpoints, skew in stations.limits:
        if endpoints and 0.0 < (used := float(demand @ rates)) < math.inf:
            names = tuple(map(".".join, endpoints))
            rate_per_s = sum(counted_per_s[endpoint] for endpoint in names)
            yield ComputedLimit(kind, name, instances[endpoints[0][0]], names, used / capacity, rate_per_s, skew)
