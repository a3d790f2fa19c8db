"""ARP on a shared subnet: a dial to a dead machine ends with "No route to host" once its address has expired.

A host trusts the address of a silent neighbour for its reachable time. It then waits, probes, and forgets the address.
From then on, a SYN waits for a round of broadcast requests, and its dial fails with that round. Open connections only
note the error, and go on retransmitting.

The model assumes that the two hosts were in contact until the crash. Source: `neigh_timer_handler` and
`__neigh_event_send` in net/core/neighbour.c, with the defaults of Linux 7.3.
"""

import numpy as np

from sim.core.compiled.jit import i8, kernel, void
from sim.kernel.state import codes
from sim.kernel.state.events import schedule
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets
from sim.kernel.transport.backoff import fail_dial

BASE_REACHABLE_S = 30.0
"""`base_reachable_time`. Each host draws its reachable time between a half and one and a half times this."""
DELAY_S = 5.0
"""`delay_first_probe_time`."""
ROUND_S = 3.0
"""Three requests, one second apart: `ucast_solicit` or `mcast_solicit`, and `retrans_time`."""


@kernel(void, STATE, i8)
def await_resolution(S, c):
    """Let a dial whose SYN has found a dead host wait for ARP, if its client has forgotten that neighbour."""
    connection = annex(S).connection[c]
    server = S.instance[connection.server]
    client, host = annex(S).neighbour[connection.client], annex(S).neighbour[server.node]
    if client.subnet == 0 or client.subnet != host.subnet or connection.alarm < np.inf:
        return
    if S.now < host.down_since + client.reachable_s + DELAY_S + ROUND_S:
        return
    ordinal = connection.server - S.service[server.service].first_instance
    pool = S.pool[S.channel[S.pool[connection.pool].channel].pools + ordinal]
    if S.now >= pool.resolving_until:
        pool.resolving_until = S.now + ROUND_S
    connection.alarm = pool.resolving_until
    schedule(S, connection.alarm, codes.LATE, codes.GIVE_UP, c, connection.generation)


@kernel(void, STATE, i8)
def end_resolution(S, c):
    """Fail a dial at the end of a round of ARP requests, unless its host is back."""
    connection = annex(S).connection[c]
    connection.alarm = np.inf
    if packets.is_host_down(S, S.instance[connection.server].node):
        connection.cause = codes.HOST_UNREACHABLE
        fail_dial(S, c, codes.REFUSED)
