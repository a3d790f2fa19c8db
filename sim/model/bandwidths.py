"""List the bandwidths of a model, wherever they are set."""

from sim.model.steps.step import calls_in
from sim.model.system import Model


def bandwidths_bps(model: Model) -> list[float]:
    """Return the bandwidths of all links, network interfaces, calls and clients that have one."""
    policies = [source.policy for source in model.sources]
    policies += [call.policy for service in model.services for call in calls_in(service.steps)]
    policies += [mirror.policy for policy in policies if policy.mirror for mirror in policy.mirror.parts]
    rates_bps = [link.bandwidth_bps for link in model.network.links.values()]
    rates_bps += [node.bandwidth_bps for node in model.nodes]
    rates_bps += [service.bandwidth_bps for service in model.services]
    rates_bps += [policy.bandwidth_bps for policy in policies]
    return [rate_bps for rate_bps in rates_bps if rate_bps is not None]
