"""Add up the pools of the processes of an instance, for a call policy with `pool_per: process`."""

from dataclasses import replace

from sim.model import CallPolicy, PluginChoice, Tcp
from sim.model.filters.bulkheads import is_bulkhead
from sim.model.policies.clients import MAX_COUNT, MAX_PREOPENED


def with_pools_of_processes(policy: CallPolicy, processes: int) -> CallPolicy:
    """Return the policy of a whole instance.

    The sum is exact while no process has more calls than slots. Beyond that it is optimistic, because a real process
    cannot borrow the free slots of another.
    """
    if not policy.is_pool_per_process or processes == 1:
        return policy
    filters = {
        stage: tuple(_summed_limit(use, processes) if stage == "limit" else use for use in uses)
        for stage, uses in policy.filters.items()
    }
    transport = _summed_connections(tcp, processes) if isinstance(tcp := policy.transport, Tcp) else tcp
    return replace(policy, filters=filters, transport=transport, pool_count=processes)


def _summed_limit(limit: PluginChoice, processes: int) -> PluginChoice:
    sizes = ("concurrent", "queue") if is_bulkhead(limit) else ()
    summed = {key: min(value * processes, MAX_COUNT) for key, value in limit.params.items() if key in sizes}
    return PluginChoice(limit.name, limit.params | summed)


def _summed_connections(tcp: Tcp, processes: int) -> Tcp:
    return replace(
        tcp,
        max_connections=tcp.max_connections and min(tcp.max_connections * processes, MAX_COUNT),
        max_idle=tcp.max_idle and min(tcp.max_idle * processes, MAX_COUNT),
        min_connections=min(tcp.min_connections * processes, MAX_PREOPENED),
        processes=processes,
    )
