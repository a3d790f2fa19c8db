"""A proxy passes on the sizes of its requests and responses, unless it sets its own."""

import numpy as np
import pytest

import sim

pytestmark = pytest.mark.quick

RELAY = """
run: {duration: 20s, warmup: 2s, replications: 1, record: all}
nodes: {office: {zones: [a]}}
network: {across_zones: {latency: 1ms, bandwidth: 85Mbps}}
services:
  front: {forwards_sizes: true, zone: b, steps: [{call: web}]}
  web: {zone: b, cpu: 1ms, request: 3kB, response: 100kB}
traffic:
  users: {to: front, from: {zone: a}, arrivals: poisson(100/s), timeout: 1s}
"""
SMALL = {"services.auth": {"zone": "b", "io": "1ms", "request": "200B", "response": "200B"}}


def scenario(changes):
    return sim.load_text(RELAY, "relay").changed(changes)


def sizes(changes, endpoint="main"):
    changed = scenario(changes)
    [front] = (service for service in changed.resolve(changed.baseline).services if service.name == "front")
    [found] = (one for one in front.endpoints if one.name == endpoint)
    return found.request_bytes, found.response_bytes


def latencies_s(changes):
    return sim.run(scenario(changes), workers=1).requests().sort_values("intended_s").latency_s.to_numpy()


@pytest.mark.parametrize("profile", ["nginx", "haproxy", "envoy", "caddy"])
def test_the_profiles_of_proxies_forward_sizes(profile):
    assert sizes({"services.front.forwards_sizes": None, "services.front.profile": profile}) == (3e3, 100e3)


def test_other_services_keep_the_default():
    assert sizes({"services.front.forwards_sizes": None, "services.front.profile": "go-net-http"}) == (1e3, 1e3)
    assert sizes({"services.front.forwards_sizes": False, "services.front.profile": "nginx"}) == (1e3, 1e3)


def test_a_size_of_its_own_comes_first():
    assert sizes({"services.front.response": "20kB"}) == (3e3, 20e3)


def test_the_hits_of_a_cdn_are_as_large_as_its_misses():
    cdn = {"profile": "cdn", "edge": False, "zone": "b", "origin": "web", "hits": "90%"}
    assert sizes({"services.front": cdn}) == (3e3, 100e3)


def test_each_endpoint_has_the_sizes_of_its_own_route():
    routes = {
        "forwards_sizes": True,
        "zone": "b",
        "endpoints": {"page": [{"call": "web"}], "login": [{"call": "auth"}]},
    }
    changes = {"services.front": routes, "traffic.users.to": {"front.page": 1, "front.login": 1}, **SMALL}
    assert sizes(changes, "page") == (3e3, 100e3)
    assert sizes(changes, "login") == (200, 200)


def test_a_choice_of_routes_has_the_mix_of_their_sizes():
    routes = [{"weight": 1, "steps": [{"call": "web"}]}, {"weight": 3, "steps": [{"call": "auth"}]}]
    assert sizes({"services.front.steps": [{"choose": routes}], **SMALL}) == pytest.approx((900, 25_150))


def test_a_check_before_the_call_does_not_decide():
    steps = [{"call": "auth"}, {"call": "hot.get"}, {"call": "web"}]
    assert sizes({"services.front.steps": steps, "stores.hot": "redis", **SMALL}) == (3e3, 100e3)


def test_sizes_pass_through_several_proxies_and_end_at_a_cycle():
    back = {"choose": [{"weight": 9, "steps": [{"call": "web"}]}, {"weight": 1, "steps": [{"call": "front"}]}]}
    inner = {"forwards_sizes": True, "zone": "b", "steps": [back]}
    assert sizes({"services.inner": inner, "services.front.steps": [{"call": "inner"}]}) == (3e3, 100e3)


@pytest.mark.parametrize("zone", ["a", "b"])
@pytest.mark.parametrize("response", ["100kB", "exponential(60kB)"])
def test_each_response_crosses_the_link_with_the_same_size_on_either_side_of_a_proxy(response, zone):
    """The link lies before the proxy or behind it. The requests are far apart, so the latency shows each size."""
    common = {"services.web.response": response, "traffic.users.arrivals": "constant(10/s)"}
    direct = latencies_s(common | {"services.front": None, "traffic.users.to": "web"})
    np.testing.assert_allclose(latencies_s(common | {"services.front.zone": zone}), direct, rtol=1e-6)


def test_nginx_beside_a_server_leaves_a_full_link_full():
    nginx = {"services.front.forwards_sizes": None, "services.front.profile": "nginx"}
    direct = latencies_s({"services.front": None, "traffic.users.to": "web"})
    assert np.quantile(direct, 0.99) > 0.1
    assert np.quantile(latencies_s(nginx), 0.99) == pytest.approx(np.quantile(direct, 0.99), rel=0.05)
