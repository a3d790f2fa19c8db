"""Pick first: all requests go to one server, until it can no longer be reached."""

import math

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.kernel.state.codes import CANCELLED, REFUSED, RESET, TIMEOUT
from sim.model.balancing.policy import Policy, register


@kernel()
def disconnect_server(client, server):
    """Drop the connection and mark its server as tried, so that the others are tried in order until one responds."""
    server.tried = client.tries
    client.chosen = client.connected = 0
    client.silent_since = 0.0


@register
class PickFirst(Policy):
    """gRPC's default policy: the first address that accepts a connection gets all requests.

    A connection breaks when the server process dies. If the host dies, the client is not notified: requests time out
    until the operating system drops the connection, after 15 minutes with Linux's defaults. gRPC's keepalive shortens
    that time. In gRPC, requests wait while the client connects; here a request discovers that a server is unreachable,
    and fails.

    Source: grpc-go 1.85, balancer/pickfirst; gRFC A62.
    """

    name = "pick_first"
    also = ("first",)  # of HAProxy
    compares = 1
    takes_first = True
    parameters = {
        "shuffle": Parameter("flag", "each client tries the servers in its own random order", default=False),
        "broken_after": Parameter(
            "duration", "time without a response after which a connection is dropped", default=924.6, above=0.0
        ),
    }
    client_state = {
        "chosen": "i8",  # endpoint + 1; 0: none
        "place": "i8",  # its index in the view
        "connected": "i8",  # 1: it has answered
        "silent_since": "f8",  # send time of the oldest unanswered request; 0: none
        "tries": "i8",  # number of passes over the server list
    }
    server_state = {"tried": "i8"}  # the pass in which it was last unreachable

    def pick(client, view, servers, now, seed):
        if client.silent_since > 0.0 and now - client.silent_since > client.broken_after:
            disconnect_server(client, servers[client.chosen - 1])
        if client.place < len(view) and view[client.place] == client.chosen - 1:
            return client.chosen - 1
        client.tries = max(client.tries, 1)
        least = math.inf
        while least == math.inf:
            for index in range(len(view)):
                rank = uniform(seed, index) if client.shuffle else 1.0 * index
                if view[index] == client.chosen - 1:  # the view has changed, but still has it
                    rank = -1.0
                if rank < least and servers[view[index]].tried < client.tries:
                    least, client.place = rank, index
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
            disconnect_server(client, servers[endpoint])
        elif outcome != TIMEOUT:
            client.tries += 1 - client.connected
            client.connected, client.silent_since = 1, 0.0
