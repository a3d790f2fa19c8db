"""A filter of calls: `filters: [{bulkhead: {calls: 20}}]` — a caller has so many calls under way at most."""

from sim.core.distributions import Parameter
from sim.model.filters import SEND, SHED, Filter, refuse, register


@register
class Bulkhead(Filter):
    """A slow callee may hold so many of the caller's requests, and no more (Nygard, Release It!, 2018, chapter 5)."""

    name = "bulkhead"
    parameters = {"calls": Parameter("integer", "calls under way at most", default=20, at_least=1)}
    client_state = {"out": "i8"}

    def admit(client):
        return SEND if client.out < client.calls else refuse(SHED)

    def on_send(client):
        client.out += 1

    def on_response(client):
        client.out -= 1
