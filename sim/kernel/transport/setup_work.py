"""The CPU work of a new connection, at its server or its client.

The handshake packet waits for a job on the instance's cores, as it would for a link. The job holds no worker. It is not
a request either, so it is kept out of `in_system`, which limits, balancers and the memory model read.
"""

from sim.core.compiled.jit import f8, i8, kernel, void
from sim.kernel.resources.io_jobs import start_io_job
from sim.kernel.state.codes import NONE, PACKET_PC
from sim.kernel.state.tables import STATE, annex
from sim.kernel.transport import packets


@kernel(void, STATE, i8, i8, f8)
def start_setup_work(S, p, host, work):
    """Hold a handshake packet until instance `host` has done `work` core-seconds."""
    packet = S.packet[p]
    connection = annex(S).connection[packet.connection]
    connection.setup_packet, connection.setup_host = p, host
    packet.known = 1  # the wait must not count as an RTT sample
    start_io_job(S, p, packet.generation, host, PACKET_PC, work)
    S.instance[host].in_system -= 1


@kernel(void, STATE, i8)
def end_setup_work(S, c):
    """Record that the job of a connection has finished."""
    connection = annex(S).connection[c]
    S.instance[connection.setup_host].in_system += 1  # `finish_io_job` has subtracted it
    connection.setup_packet = NONE


@kernel(void, STATE, i8, i8)
def lose_setup_work(S, c, host):
    """Retransmit a connection's handshake packet if its job has died with instance `host`."""
    connection = annex(S).connection[c]
    if connection.setup_packet != NONE and connection.setup_host == host:
        packets.schedule_retransmission(S, connection.setup_packet)
        connection.setup_packet = NONE
