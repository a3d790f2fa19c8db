"""Find how far the kernel has carried a call. This decides which of a client's timeouts applies."""

from typing import NamedTuple

import numpy as np

from sim.engine.control.hosts import Host
from sim.engine.daemons import RESET_BYTES
from sim.engine.processes.host import Life
from sim.kernel.state import codes


class Progress(NamedTuple):
    is_connected: bool = True
    is_received: bool = True
    """Whether the request has reached a process that is not paused."""
    travel_s: float = 0.0
    """The time that it took to arrive, if it has. The machine of a paused process takes it at once."""


def progress_of(life: Life, message_number: int) -> Progress:
    """Return the progress of a call's first attempt. After that, a server may have seen the request."""
    env = life.network.env
    state = env.tables.state
    calls = state["call"][: state["calls"]["length"]]
    is_first_attempt = (calls["attempt"] <= 1) & (calls["first_attempt"] != codes.NONE)
    rows = np.flatnonzero((calls["message"] == message_number) & is_first_attempt)
    if not rows.size:
        return Progress()
    attempt = state["task"][calls["first_attempt"][rows[0]]]
    if attempt["state"] == codes.DIALLING:
        return Progress(is_connected=False, is_received=False)
    server = life.network.cluster.hosts.find_host(list(env.tables.instance_row)[attempt["instance"]])
    sent_s, arrived_s = float(attempt["sent"]), float(attempt["arrived"])
    if attempt["state"] == codes.FLYING:  # also while it waits for a paused process
        return Progress(_can_connect(life, server, env.now - sent_s, message_number), is_received=False)
    has_arrived = arrived_s >= sent_s and arrived_s > 0.0  # otherwise the time is left from the row's last use
    if attempt["state"] == codes.SILENT and not has_arrived:
        return Progress(is_connected=False, is_received=False)
    was_paused = bool(server.pauses) and server.clock.time_s(server.pauses[-1][1]) > sent_s
    return Progress(travel_s=0.0 if was_paused else max(arrived_s - sent_s, 0.0))


def paused_servers(life: Life, destination: str) -> dict[Host, int]:
    """Return the paused instances that a call to a service or an instance may reach, with their incarnations."""
    cluster = life.network.cluster
    hosts, services = cluster.hosts.of, cluster.env.tables.model.services
    is_service = any(service.name == destination for service in services)
    servers = map(hosts.get, cluster.instances_of(destination) if is_service else [destination])
    return {server: server.incarnation for server in servers if server and server.up and server.paused}


def _can_connect(life: Life, server: Host, within_s: float, sample: int) -> bool:
    """Return whether a handshake fits into a time. A large request may be under way for much longer."""
    client, messages = life.loop.host, life.network.cluster.messages
    routes = messages.route(client, server), messages.route(server, client)
    with np.errstate(over="ignore"):  # hashes overflow, and a task has NumPy's default settings
        latencies_s = [route.sample_latency_s(RESET_BYTES, sample) for route in routes]
    return server.node_up and min(latencies_s) >= 0.0 and sum(latencies_s) <= within_s
