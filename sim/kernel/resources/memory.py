"""Memory limits. An instance's working set is its base memory plus the memory held by its current tasks.

An instance that exceeds its own limit is killed, as in a memory cgroup. If a node runs out of memory, the instance with
the largest working set is killed, as by Linux's OOM killer (mm/oom_kill.c, `oom_badness`, without adjustments). The
control plane does the killing: a signal names the victim, and the kernel returns before the next event.
"""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.state.codes import NONE, SIGNAL_FULL
from sim.kernel.state.rows import signal_control_plane
from sim.kernel.state.tables import STATE


@kernel(f8, STATE, i8)
def working_set(S, host):
    """Return the memory that an instance uses, in bytes; 0 if it is down."""
    instance = S.instance[host]
    if instance.down or S.node[instance.node].down:
        return 0.0
    return instance.memory_base + instance.memory_filled + instance.memory_task * instance.in_system


@kernel(i8, STATE, i8, inline=True)
def choose_oom_victim(S, node_row):
    """Return the instance to kill on a node that is out of memory, or -1 if the node has enough."""
    node = S.node[node_row]
    total, most, found = node.memory_filled, 0.0, NONE
    host = node.first_instance
    while host != NONE:
        if S.instance[host].service != NONE:
            size = working_set(S, host)
            total += size
            if size > most:
                most, found = size, host
        host = S.instance[host].node_next
    return found if total > node.memory else NONE


@kernel(void, STATE, i8)
def check_memory_limits(S, host):
    """Signal an OOM kill if an instance whose memory may have grown, or its node, is over the limit."""
    instance = S.instance[host]
    victim = host
    if working_set(S, host) <= instance.memory_limit:
        victim = choose_oom_victim(S, instance.node)
    if victim != NONE:
        signal_control_plane(S, SIGNAL_FULL, victim, 0, NONE, NONE)
