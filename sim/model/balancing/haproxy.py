"""`haproxy_random`: picks the less loaded of two random servers. `haproxy_random@2.6`: picks the less loaded of two
random servers, but draws some servers more often. `haproxy_leastconn`: picks the server with the fewest requests
relative to its weight."""

from collections.abc import Mapping
from typing import Any

import numpy as np

from sim.core.compiled.jit import kernel
from sim.core.parameters import Parameter
from sim.model.balancing.haproxy_weights import (
    CLIENT_FIELDS,
    MAX_WEIGHT,
    POINTS,
    SERVER_FIELDS,
    SLOW_START,
    advance_slow_starts,
    begin_slow_starts,
    effective_weight,
)
from sim.model.balancing.policy import Policy, register
from sim.model.balancing.shared import WEIGHTS, CountsOutstanding, draw_by_weight

WORDS_PER_DRAW = 1000
"""Number of random values reserved for each random draw of a server."""


def full_hash(number: np.ndarray) -> np.ndarray:
    """Return HAProxy's hash of 32-bit integers (`__full_hash` in include/haproxy/intops.h)."""
    a: np.ndarray = number.astype(np.uint32)
    a = a + np.uint32(0x7ED55D16) + (a << 12)
    a = a ^ np.uint32(0xC761C23C) ^ (a >> 19)
    a = a + np.uint32(0x165667B1) + (a << 5)
    a = (a + np.uint32(0xD3A2646C)) ^ (a << 9)
    a = a + np.uint32(0xFD7046C5) + (a << 3)
    a = a ^ np.uint32(0xB55A4F09) ^ (a >> 16)
    return np.asarray(a * np.uint32(3221225473))


def shares_of_ring(points: np.ndarray) -> np.ndarray:
    """Return the share of the hash ring nearest to each server, given its number of points."""
    owner = np.repeat(np.arange(len(points)), points)
    number = np.arange(len(owner)) - np.repeat(np.cumsum(points) - points, points)
    position = full_hash((owner + 1) * MAX_WEIGHT * POINTS + number).astype(np.float64)
    order = np.argsort(position)
    gap = np.diff(position[order], append=position[order[:1]] + 2.0**32)
    nearest = (gap + np.roll(gap, 1)) / 2.0**33
    return np.bincount(owner[order], nearest, len(points))


@kernel()
def recent_request_rate(server, now):
    """Estimate the requests sent to a server in the last second (`read_freq_ctr_period_estimate`)."""
    before, sent, left = server.sent_before, server.sent, server.second + 1.0 - now
    if left < 0.0:
        before = sent if left >= -1.0 else 0
        sent, left = 0, left + 1.0
    return before if sent == 0 and before <= 1 else int(before * left + sent)


@kernel()
def reposition_server_in_queue(client, server, more):
    """Add `more` to a server's outstanding requests, update its sort key, and put it behind servers with the same
    key."""
    server.outstanding += more
    busy = server.outstanding > 0
    server.key = (server.outstanding + 1) * MAX_WEIGHT * POINTS // effective_weight(server) if busy else 0
    client.changes += 1
    server.changed = client.changes


@register
class HaproxyRandom(CountsOutstanding):
    """HAProxy's `balance random`: draws servers at random and picks the least loaded of them.

    Each draw takes the server nearest to a random position on a hash ring, where a weight of 1 gives only 16 points. So
    servers of equal weight are not drawn equally often: of four, the first gets 29 % of the draws and the second 19 %.
    The drawn server with the fewest requests relative to its weight is picked; a tie goes to the server that got fewer
    requests in the last second. When a server leaves, this model distributes its part of the ring among all other
    servers, whereas HAProxy gives it to the neighbours.

    Source: HAProxy 3.5-dev5 (August 2026), `get_server_rnd` in src/backend.c, src/lb_chash.c.
    """

    name = "haproxy_random@3.5"
    parameters = {
        "draws": Parameter("integer", "servers drawn", default=2, at_least=1, at_most=100),
        "weights": WEIGHTS,
    }
    client_state = {"heaviest": "f8"}
    server_state = {
        "weights": "f8",  # its share of the ring
        "points": "f8",
        "outstanding": "i8",
        "second": "f8",  # when the count of `sent` began
        "sent": "i8",
        "sent_before": "i8",  # in the second before
    }
    compares = "draws"
    repeats = True
    draws_full = True
    retries_at = "another"

    @classmethod
    def image(cls, params: Mapping[str, Any], server_count: int) -> np.ndarray:
        weights = np.broadcast_to(np.asarray(params["weights"]), server_count)
        points = np.maximum(1, np.rint(POINTS * np.minimum(weights, MAX_WEIGHT))).astype(np.int64)
        share = shares_of_ring(points)
        state = {"weights": share, "points": points, "heaviest": share.max(initial=0.0)}
        return super().image({**params, **state}, server_count)

    def pick(client, view, servers, now, seed):
        best = draw_by_weight(client, view, servers, seed, 0)
        for draw in range(1, client.draws):
            endpoint = draw_by_weight(client, view, servers, seed, WORDS_PER_DRAW * draw)
            new, old = servers[endpoint], servers[best]
            more = new.outstanding * old.points - old.outstanding * new.points
            if more < 0.0 or (
                more == 0.0 and recent_request_rate(new, now) * old.points <= recent_request_rate(old, now) * new.points
            ):
                best = endpoint
        return best

    def on_send(servers, now, endpoint):
        server = servers[endpoint]
        server.outstanding += 1
        if now >= server.second + 1.0:
            is_next = now < server.second + 2.0
            server.sent_before = server.sent if is_next else 0
            server.second = server.second + 1.0 if is_next else now
            server.sent = 0
        server.sent += 1


@register
class HaproxyRandom2(HaproxyRandom):
    """`balance random` as in HAProxy 2.0 to 3.3, where a tie in the number of requests goes to the server drawn
    last."""

    name = "haproxy_random@2.6"

    def on_send(servers, endpoint):
        servers[endpoint].outstanding += 1


@register
class HaproxyLeastconn(Policy):
    """HAProxy's `balance leastconn`: picks the server with the fewest requests relative to its weight.

    Idle servers come first, whatever their weight, then those with the lowest (requests + 1) · 256 ÷ weight. A tie goes
    to the server whose request count changed longest ago. Since version 3.2, HAProxy keeps tied servers in four such
    queues and picks one queue at random. A pick takes O(log n) in HAProxy and O(n) in this model.

    Source: HAProxy 2.6 to 3.5, `fwlc_queue_srv` in src/lb_fwlc.c.
    """

    name = "haproxy_leastconn"
    by_connection = "fewest_connections"
    also = ("leastconn", "least connections")
    parameters = {"weights": WEIGHTS, **SLOW_START}
    client_state = {"changes": "i8", **CLIENT_FIELDS}
    server_state = {"weights": "f8", "outstanding": "i8", "key": "i8", "changed": "i8", **SERVER_FIELDS}
    compares = 0
    retries_at = "another"

    def on_view_change(client, view, servers, now):
        begin_slow_starts(client, view, servers, now)

    def pick(client, view, servers, now):
        if advance_slow_starts(client, servers, now):
            for endpoint in view:
                reposition_server_in_queue(client, servers[endpoint], 0)
        best = view[0]
        for endpoint in view:
            server, least = servers[endpoint], servers[best]
            if server.key < least.key or (server.key == least.key and server.changed < least.changed):
                best = endpoint
        return best

    def on_send(client, servers, endpoint):
        reposition_server_in_queue(client, servers[endpoint], 1)

    def on_response(client, servers, endpoint):
        reposition_server_in_queue(client, servers[endpoint], -1)
