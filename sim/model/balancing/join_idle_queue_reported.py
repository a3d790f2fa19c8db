"""Join-Idle-Queue with notifications: picks the server that first told the client that it is idle."""

from sim.core.compiled.draws import uniform
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import is_in_view


@register
class JoinIdleQueueReported(Policy):
    """Join-Idle-Queue, in which servers report to clients when they become idle.

    A server that becomes idle notifies one of its clients, chosen at random. Each client keeps a queue of the servers
    that notified it, and picks the first. If the queue is empty, the client picks a random server, which may be busy.

    Source: Lu et al., "Join-Idle-Queue", Performance Evaluation 68, 2011.
    """

    name = "join_idle_queue_reported"
    _needs_idle_servers = True
    client_state = {"first": "i8", "last": "i8"}
    server_state = {"next": "i8", "queued": "i8"}

    def pick(client, view, servers, seed):
        before, endpoint = -1, client.first - 1
        while endpoint >= 0 and not is_in_view(view, endpoint):
            before, endpoint = endpoint, servers[endpoint].next - 1
        if endpoint < 0:
            return view[int(uniform(seed, 0) * len(view))]
        if before < 0:
            client.first = servers[endpoint].next
        else:
            servers[before].next = servers[endpoint].next
        if client.last == endpoint + 1:
            client.last = before + 1
        servers[endpoint].queued = 0
        return endpoint

    def on_idle(client, servers, endpoint):
        if servers[endpoint].queued:
            return
        servers[endpoint].queued = 1
        servers[endpoint].next = 0
        if client.last == 0:
            client.first = endpoint + 1
        else:
            servers[client.last - 1].next = endpoint + 1
        client.last = endpoint + 1
