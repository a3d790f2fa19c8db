"""Least loaded by periodic reports: picks the instance that had the fewest requests at the last poll."""

from sim.core.parameters import Parameter
from sim.model.balancing.policy import Policy, register


@register
class StaleLeastLoaded(Policy):
    """Picks the least loaded server according to load reports that are refreshed only periodically.

    A period lasts `every`, and the client queries all servers at its first request in each period. Ties go to the first
    server, as with the usual `min(servers, key=load)`, which then gets all requests until the next reports.

    Source: the periodic update model of Mitzenmacher, "How Useful Is Old Information?", IEEE TPDS 11(1), 2000.
    """

    name = "stale_least_loaded"
    _follows_load = True
    parameters = {"every": Parameter("duration", "interval between polls of all servers", default=1.0, above=0)}
    client_state = {"next_s": "f8"}
    server_state = {"present": "i8"}

    def pick(view, servers):
        best = view[0]
        for endpoint in view:
            if servers[endpoint].present < servers[best].present:
                best = endpoint
        return best

    def probe(client, view, now, number):
        if now < client.next_s:
            return -1
        if number < len(view):
            return view[number]
        late_s = (now - client.next_s) % client.every if client.next_s > 0.0 else 0.0
        client.next_s = now + client.every - late_s
        return -1

    def on_report(servers, endpoint, report):
        servers[endpoint].present = report.present
