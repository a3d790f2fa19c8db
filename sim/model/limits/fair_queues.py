"""`fair_queues`: serves clients in turn, so that one with many requests does not delay the others."""

import numpy as np

from sim.core.compiled.draws import derive, uniform
from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.limits.limit import REFUSE, TAKE, Limit, register

MAX_QUEUES, MAX_HAND_SIZE = 512, 16


@kernel()
def pick_shuffle_shard_queue(client, caller, key):
    """Return the shortest of the queues that shuffle sharding assigns to a client (Kubernetes calls them its hand)."""
    flow_key = derive(key if client.by_key else np.uint64(caller), np.uint64(client.hand))
    shortest = -1
    for position in range(min(client.hand, client.queues)):
        queue = int(uniform(flow_key, position) * (client.queues - position))
        for other in range(position):  # skip those that were dealt before
            if queue >= client.dealt[other]:
                queue += 1
        at = position
        while at > 0 and client.dealt[at - 1] > queue:
            client.dealt[at] = client.dealt[at - 1]
            at -= 1
        client.dealt[at] = queue
        if shortest < 0 or client.waiting[queue] < client.waiting[shortest]:
            shortest = queue
    return shortest


@register
class FairQueues(Limit):
    """Fair queueing among clients, as in one priority level of Kubernetes' API Priority and Fairness.

    Each client may use only `hand` of the queues, chosen by its name (shuffle sharding). A request joins the shortest
    of these queues, and is rejected if that queue is full. Free workers serve the non-empty queues in rotation.

    A client is an instance, or a group of a source's users with the same view of the servers. With `by_key`, clients
    are distinguished by the request's key, such as a tenant. Not modelled: Kubernetes accounts for the duration of each
    request, gives large requests several seats, and re-examines the oldest request at each turn; here all requests
    count the same.

    Source: Kubernetes 1.35, apiserver/pkg/util/flowcontrol/fairqueuing/queueset/queueset.go.
    """

    name = "fair_queues"
    parameters = {
        "queues": Parameter("integer", "the number of queues", default=64, at_least=1, at_most=MAX_QUEUES),
        "hand": Parameter("integer", "queues that each client may use", default=8, at_least=1, at_most=MAX_HAND_SIZE),
        "length": Parameter("integer", "maximum waiting requests in a queue", default=50, at_least=1),
        "by_key": Parameter("flag", "treat each request key as a client", default=False),
    }
    client_state = {
        "round": "i8",  # of the last request that a worker took out of a queue
        "waiting": f"{MAX_QUEUES}i8",  # by queue
        "last": f"{MAX_QUEUES}i8",  # round in which a queue's newest request will be served
        "dealt": f"{MAX_HAND_SIZE}i8",  # the queues of the client that is looked at, in order
    }

    def on_arrival(client, caller, key):
        return REFUSE if client.waiting[pick_shuffle_shard_queue(client, caller, key)] >= client.length else TAKE

    def rank(client, caller, key):
        queue = pick_shuffle_shard_queue(client, caller, key)
        served = max(client.round, client.last[queue] + 1)
        client.last[queue] = served
        client.waiting[queue] += 1
        return -1.0 * (served * MAX_QUEUES + queue)

    def on_start(client, rank):
        if rank < 0.0:
            client.round = int(-rank) // MAX_QUEUES
            client.waiting[int(-rank) % MAX_QUEUES] -= 1

    def on_done(client, rank):
        if rank < 0.0:  # it never started
            client.waiting[int(-rank) % MAX_QUEUES] -= 1
