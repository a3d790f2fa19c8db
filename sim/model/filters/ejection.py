"""Shared parts of outlier ejection filters (the `eject` stage)."""

from collections.abc import Mapping
from typing import Any, ClassVar

from sim.core.units import format_duration
from sim.kernel.rpc.filters import KEEP_ALL, UNCACHED
from sim.model.filters.filter import Filter

IN, OUT = 0, 1


class EjectionFilter(Filter):
    """Base class of filters that eject servers based on the responses that this client got from them."""

    stage = "eject"
    is_shared: ClassVar[bool] = True
    """Whether all calls from a client to a service share the same per-server ejection state."""

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        out_for, longest = (given.get(key, cls.parameters[key].default) for key in ("out_for", "longest"))
        if "longest" in given and longest < out_for:
            text = f"got longest: {format_duration(longest)} with out_for: {format_duration(out_for)}"
            return f"{text}; longest must be at least out_for"
        if given.get("share") == 0.0 and not given.get("at_least_one"):
            return "got share: 0%, so it can never eject a server; write a higher share, or eject: none"
        return ""

    client_state: ClassVar[dict[str, str]] = {
        "ejected": "i8",  # servers that are out
        "hosts": "i8",  # servers that the registry lists
        "version": "i8",  # of that list
    }
    server_state: ClassVar[dict[str, str]] = {
        "listed": "i8",
        "state": "i8",
        "failures": "i8",  # in a row
        "times": "i8",  # number of ejections, reduced while it is healthy
        "until": "f8",  # s, end of its ejection
        "first_ejection": "f8",  # s, for the event log; 0: none
    }

    def _cache_key(client, listed, version):
        is_idle = client.ejected == 0 and client.hosts == len(listed) and client.version == version
        return KEEP_ALL if is_idle else UNCACHED


def sync_server_list(client, servers, listed, version):
    """Reset the ejection state of servers that are no longer in the client's list, and return whether that list has
    changed."""
    if client.hosts == len(listed) and client.version == version:
        return False
    for endpoint in listed:
        servers[endpoint].listed += 2
    for endpoint in range(len(servers)):
        server = servers[endpoint]
        if server.listed == 1:
            client.ejected -= int(server.state != IN)
            server.state = server.failures = server.times = 0
            server.until = 0.0
        server.listed = int(server.listed > 1)
    client.hosts, client.version = len(listed), version
    return True


def exclude_ejected(client, servers, now, view, room):
    """Write the servers that are not ejected, or whose ejection has expired, to `room` and return their number.

    If `now` is -inf, no ejection counts as expired.
    """
    if client.ejected == 0:
        return len(view)
    count = 0
    for endpoint in view:
        server = servers[endpoint]
        if server.state == IN or (server.state == OUT and now >= server.until):
            room[count] = endpoint
            count += 1
    return count
