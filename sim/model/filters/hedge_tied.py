"""`tied`: sends each request to two servers; the one that starts first cancels the other."""

from sim.core.distributions import Parameter
from sim.kernel.rpc.filters import NO_OTHER
from sim.kernel.state.codes import OK, UNDER_WAY
from sim.model.filters.filter import Filter, register

MAX_ATTEMPTS = 4
"""Maximum number of attempts of one call."""


@register
class TiedRequests(Filter):
    """Tied requests: a request is queued at two servers, and the first to start it cancels the other copy. This helps
    against queueing, not against slow servers.

    The second copy is sent `after` the first. The default is the paper's 1 ms, twice a message's latency, so that two
    idle servers do not both start. The server that starts a copy notifies the other server, which drops or never
    accepts its copy and responds `cancelled`. A request starts when a worker takes it, or on arrival if the service has
    no workers (`threads`). If the started copy fails, the client sends the request again.

    Source: Dean & Barroso, "The Tail at Scale", CACM 2013.
    """

    name, stage = "tied", "hedge"
    excludes = "retry"
    _combines = True
    hedges = ties = True
    parameters = {"after": Parameter("duration", "wait before the second copy leaves", default=0.001, at_least=0.0)}

    def next_attempt(client, sent, outcome, others):
        if outcome == UNDER_WAY:
            return client.after if sent == 1 else NO_OTHER
        return NO_OTHER if outcome == OK or others or sent >= MAX_ATTEMPTS else 0.0
