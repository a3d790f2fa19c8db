"""Pick first: all requests go to one server, until it can no longer be reached."""

from __future__ import annotations

import math

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED, REFUSED, RESET, TIMEOUT
from sim.model.balancing.policy import Policy, register


@kernel()
def leave(client, server):
    """Connect to another server next: to each once, in order, until one answers."""
    server.tried = client.tries
    client.chosen = client.connected = 0
    client.silent_since = 0.0


@register
class PickFirst(Policy):
    """gRPC's default (grpc-go 1.85, balancer/pickfirst; gRFC A62): the first address that connects gets all requests.

    A connection breaks when its process dies. If the host dies, nobody says so: requests time out until the operating
    system gives the connection up, with Linux's defaults after 15 minutes. gRPC's keepalive shortens that. In gRPC,
    requests wait while it connects; here a request finds out that a server can't be reached, and fails.
    """

    name = "pick_first"
    also = ("first",)  # of HAProxy
    compares = 1
    takes_first = True
    parameters = {
        "shuffle": Parameter("flag", "each client tries the servers in its own order", default=False),
        "broken_after": Parameter(
            "duration", "time without any answer after which it gives up a connection", default=924.6, above=0.0
        ),
    }
    client_state = {
        "chosen": "i8",  # endpoint + 1; 0: none
        "place": "i8",  # where it stood in the view
        "connected": "i8",  # 1: it has answered
        "silent_since": "f8",  # when the first request left that has no answer; 0: there is none
        "tries": "i8",  # to connect to any server
    }
    server_state = {"tried": "i8"}  # in which of the client's tries it could not be reached

    def pick(client, view, servers, now, seed):
        if client.silent_since > 0.0 and now - client.silent_since > client.broken_after:
            leave(client, servers[client.chosen - 1])
        if client.place < len(view) and view[client.place] == client.chosen - 1:
            return client.chosen - 1
        client.tries = max(client.tries, 1)
        least = math.inf
        while least == math.inf:
            for place in range(len(view)):
                rank = uniform(seed, place) if client.shuffle else 1.0 * place
                if view[place] == client.chosen - 1:  # the view has changed, but still has it
                    rank = -1.0
                if rank < least and servers[view[place]].tried < client.tries:
                    least, client.place = rank, place
            client.tries += least == math.inf
        if least >= 0.0:
            client.chosen, client.connected, client.silent_since = view[client.place] + 1, 0, 0.0
        return client.chosen - 1

    def on_send(client, now, endpoint):
        if endpoint == client.chosen - 1 and client.silent_since == 0.0:
            client.silent_since = now

    def on_response(client, servers, endpoint, outcome):
        if endpoint != client.chosen - 1 or outcome == CANCELLED:
            return
        if outcome in (REFUSED, RESET) or (outcome == TIMEOUT and not client.connected):
            leave(client, servers[endpoint])
        elif outcome != TIMEOUT:
            client.tries += 1 - client.connected
            client.connected, client.silent_since = 1, 0.0
