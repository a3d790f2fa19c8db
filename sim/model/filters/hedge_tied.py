"""`tied`: sends each request to two servers; the one that starts first cancels the other."""

from __future__ import annotations

from sim.core.distributions import Parameter
from sim.kernel.state.codes import OK
from sim.model.filters.filter import NO_OTHER, UNDER_WAY, Filter, register

MAX_ATTEMPTS = 4
"""Maximum number of attempts of one call."""


@register
class TiedRequests(Filter):
    """Tied requests (Dean & Barroso, "The Tail at Scale", CACM 2013): against queues, not against slow servers.

    The second copy leaves `after` the first, by default the paper's 1 ms: twice the time of a message, so that two idle
    servers do not both begin. The server that begins a copy tells the other one, which then drops its copy, or never
    takes it, and answers `cancelled`. A request begins when a worker takes it, or when it arrives where a service has
    no workers (`threads`). If the copy that had begun fails, the client sends the request again.
    """

    name, stage = "tied", "hedge"
    excludes = "retry"
    hedges = ties = True
    parameters = {"after": Parameter("duration", "wait before the second copy leaves", default=0.001, at_least=0.0)}

    def next_attempt(client, sent, outcome, others):
        if outcome == UNDER_WAY:
            return client.after if sent == 1 else NO_OTHER
        return NO_OTHER if outcome == OK or others or sent >= MAX_ATTEMPTS else 0.0
