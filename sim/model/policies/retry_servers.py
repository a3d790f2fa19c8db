"""Which server a retry may go to."""

from sim.model.balancing import POLICIES


def effective_retry_server(server: str, balancer: str) -> str:
    """Return a value of `retry.server`, with `usual` replaced by the rule of the named balancer."""
    if server != "usual":
        return server
    policy = POLICIES.get(balancer)
    return policy.retries_at if policy else "any"  # a plugin may not be loaded
