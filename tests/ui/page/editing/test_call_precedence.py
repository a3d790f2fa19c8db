"""Controls, fixes and lint read a call's policy from the block that decides in the simulated model."""

from itertools import combinations

import pytest

import sim
from sim.accounting.settings import CallSettings, Edge
from sim.core.names import Endpoint
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm
from sim.model.forms.base import fields_by_key
from sim.model.forms.scalar import to_inline_yaml
from sim.model.steps.step import calls_in
from sim.scenario import Scenario
from sim.ui.page.controls.knobs import variant_controls, variant_value
from sim.ui.page.controls.labels import AS_IT_IS

BLOCKS = (
    "profiles.own.client",
    "defaults.calls",
    "services.web.calls.default",
    "services.web.calls.api",
    "services.web.calls.api.get",
    "services.web.steps.0",
)
"""From the widest to the narrowest."""
VALUES = {
    "balance": ("random", "power_of_two"),
    "mirror": ({"to": "shadow"}, {"to": "shadow", "share": "10%"}),
    "balance_by": ("connection", "request"),
    "timeout": ("2s", "500ms"),
    "read_timeout": ("5s", "6s"),
    "total_timeout": ("7s", "8s"),
    "max_response_size": ("4MiB", "none"),
    "deadline": ("3s", "4s"),
    "on_timeout": ("cancel", "abandon"),
    "retry": ({"attempts": 3, "on": ["error"]}, {"attempts": 2}),
    "transport": ("udp", {"tcp": {"max_connections": 3}}),
    "bandwidth": ("5Mbps", "1Mbps"),
    "health": ("haproxy", "none"),
    "cache": ({"local": {"entries": 10, "ttl": "1s"}}, "none"),
    "hedge": ({"after": "10ms"}, {"after": "20ms"}),
    "breaker": ("hystrix", "none"),
    "eject": ("envoy", "linkerd"),
    "locality": ("prefer_close", "none"),
    "subset": ({"random": {"size": 1}}, {"random": {"size": 2}}),
    "stick": ("cookie", "haproxy"),
    "pool_per": ("process", "instance"),
    "limit_counts": ("calls", "attempts"),
    "edns": (False, True),
    "profile": ("caddy", "grpc-go"),
    "limit": ({"fixed": {"concurrent": 1}}, {"fixed": {"concurrent": 2}}),
}
"""For each key, its value in a wider block and in a narrower one."""


def system(written: dict[str, object]) -> Scenario:
    calls = {"default": {}, "api": {}, "api.get": {}}
    document = {
        "network": {"transport": "tcp"},
        "profiles": {"own": {"client": {}}},
        "services": {
            "web": {"profile": "own", "steps": [{"call": "api.get"}], "calls": calls},
            "api": {"instances": 3, "endpoints": {"get": [{"io": "1ms"}]}},
            "shadow": {"io": "1ms"},
        },
        "traffic": {"users": {"to": "web", "arrivals": "poisson(1/s)", "key": "uniform(10)"}},
    }
    return sim.load(document, written)


def policy_of(scenario: Scenario) -> CallPolicy:
    web = next(service for service in scenario.resolve("baseline").services if service.name == "web")
    return next(iter(calls_in(web.steps))).policy


def test_every_call_key_has_values() -> None:
    assert set(VALUES) == set(fields_by_key(CallPolicyForm)) - {"filters"}  # it names only plugins


@pytest.mark.parametrize("name", VALUES)
def test_control_and_setting_have_the_simulated_value(name: str) -> None:
    """Each pair of blocks has the key. What is shown for it must give the same model when it is written alone."""
    for wider, narrower in combinations(BLOCKS, 2):
        scenario = system({f"{wider}.{name}": VALUES[name][0], f"{narrower}.{name}": VALUES[name][1]})
        edge = Edge("services", "web", Endpoint("api", "get"), policy_of(scenario))
        settings = CallSettings(scenario.forms["baseline"].given, _form=scenario.forms["baseline"])
        written = settings.written(edge, name)
        assert policy_of(system({f"{BLOCKS[-1]}.{name}": written})) == edge.policy
        for block in BLOCKS[BLOCKS.index(narrower) + 1 :]:
            assert variant_value(scenario, "baseline", f"{block}.{name}") == to_inline_yaml(written)
        (changed,) = settings.change([edge], name, "another")
        assert changed == f"{max(narrower, BLOCKS[3], key=BLOCKS.index)}.{name}"


@pytest.mark.parametrize(
    "written, key, shown",
    [
        ({}, "transport", "tcp"),
        ({}, "timeout", "none"),
        ({"defaults.calls.retry": {"attempts": 3}}, "retry.attempts", "3"),
        ({"defaults.calls.retry": {"attempts": 3}, f"{BLOCKS[2]}.hedge": {"after": "1ms"}}, "retry", "none"),
        ({"defaults.calls.retry": "grpc", f"{BLOCKS[2]}.retry": {"attempts": 2}}, "retry", "{grpc: {attempts: 2}}"),
        ({"defaults.calls.timeout": "1s"}, "health.haproxy.timeout", AS_IT_IS),
    ],
)
def test_a_control_shows_what_its_block_inherits(written: dict[str, object], key: str, shown: str) -> None:
    assert variant_value(system(written), "baseline", f"services.web.calls.api.{key}") == shown


def test_a_control_starts_at_the_default_of_the_caller_and_not_of_its_profile() -> None:
    text = """
scenario: proxy
services:
  proxy: {profile: nginx, steps: [{call: web}], calls: {default: {timeout: 2s}}}
  web: {cpu: 1ms}
traffic: {users: {to: proxy, arrivals: poisson(20/s)}}
variants: {today: {}, impatient: {services.proxy.calls.web.timeout: 500ms}}
"""
    scenario = sim.load_text(text, "proxy.yaml")
    for variant, own in (("today", "2s"), ("impatient", "500ms")):
        (control,) = (one for one in variant_controls(scenario, variant) if one["key"].endswith("web.timeout"))
        values = [position["value"] for position in control["positions"]]
        assert values[control["at"]] == own and sorted(values) == ["2s", "500ms"]


def test_settings_resolve_a_plain_document() -> None:
    scenario = system({"defaults.calls.timeout": "2s"})
    edge = Edge("services", "web", Endpoint("api", "get"), policy_of(scenario))
    assert CallSettings(scenario.forms["baseline"].given).written(edge, "timeout") == "2s"
