"""`linkerd`: ejects a server after several consecutive failures, and later probes it with one request at a time."""

from sim.core.compiled.draws import uniform
from sim.core.distributions import Parameter
from sim.core.tuning import FAILURE_THRESHOLD
from sim.kernel.state.codes import CANCELLED, OK
from sim.model.filters.ejection import IN, OUT, EjectionFilter, exclude_ejected, sync_server_list
from sim.model.filters.filter import register

PROBING = 2


@register
class LinkerdFailureAccrual(EjectionFilter):
    """Linkerd's failure accrual, which ejects a server after consecutive failures.

    Responses from an ejected server are ignored. After the ejection, one trial request is allowed: the next response
    either restores the server or ejects it for twice as long. Differences from Linkerd: a cancelled trial is followed
    by another, whereas Linkerd waits forever; and if no server is left, a call fails immediately, whereas Linkerd lets
    it wait for up to 3 s.

    Source: `consecutive_failures.rs` of linkerd2-proxy, August 2026, with the defaults of the annotations
    `balancer.linkerd.io/failure-accrual-consecutive-…`.
    """

    name = "linkerd"
    parameters = {
        "failures": Parameter(
            "integer", "consecutive failures that eject a server", default=7, at_least=1, tuning=FAILURE_THRESHOLD
        ),
        "out_for": Parameter(
            "duration", "how long a server is ejected; doubles with each failed probe", default=1.0, above=0.0
        ),
        "longest": Parameter("duration", "maximum ejection time of a server", default=60.0, above=0.0),
        "jitter": Parameter(
            "ratio", "random jitter, as a share of the ejection time", default=0.5, at_least=0, at_most=100
        ),
    }

    def candidates(client, servers, now, view, listed, version, room):
        sync_server_list(client, servers, listed, version)
        return exclude_ejected(client, servers, now, view, room)

    def on_send(servers, now, endpoint):
        if servers[endpoint].state == OUT and now >= servers[endpoint].until:
            servers[endpoint].state = PROBING

    def on_response(client, servers, now, started, endpoint, outcome, seed):
        server = servers[endpoint]
        if server.listed == 0 or now < server.until:
            return
        if outcome == CANCELLED:
            if server.state == PROBING and started >= server.until:
                server.state = OUT
        elif outcome == OK:
            client.ejected -= int(server.state != IN)
            server.state = server.failures = server.times = 0
        else:
            server.failures += 1
            if server.state != IN or server.failures == client.failures:
                client.ejected += int(server.state == IN)
                wait = min(client.longest, client.out_for * 2.0**server.times)
                wait = min(client.longest, wait * (1.0 + client.jitter * uniform(seed, 0)))
                server.state, server.until = OUT, now + wait
                server.first_ejection = server.first_ejection or now
                server.times = min(server.times + 1, 60)
