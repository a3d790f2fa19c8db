"""An imported system keeps its service registry."""

import pytest
import yaml

import sim
from tests.importers.manifests import clusters
from tests.importers.manifests.test_compose import fitted, tree

EUREKA = """\
services:
  registry:
    image: example/shop-registry
    ports: ["8761:8761"]
  gateway:
    image: example/shop-gateway
    ports: ["80:8080"]
    environment: {EUREKA_CLIENT_SERVICEURL_DEFAULTZONE: "http://registry:8761/eureka/"}
  orders:
    image: example/shop-orders
    deploy: {replicas: 3}
    environment: {EUREKA_CLIENT_SERVICEURL_DEFAULTZONE: "http://registry:8761/eureka/"}
"""
SPRING = "eureka@spring-4.1"


def compose(registry: dict, variables: dict) -> str:
    """Return a system in which `web` calls `orders`, and that calls `tax`, which does not know the registry."""
    services = {
        "web": {"image": "me/web", "ports": ["80:80"], "environment": variables | {"ORDERS_URL": "http://orders"}},
        "orders": {"image": "me/orders", "environment": variables | {"TAX_URL": "http://tax"}},
        "tax": {"image": "me/tax"},
    }
    return yaml.safe_dump({"services": registry | services})


def test_eureka_is_kept_and_lists_the_services_behind_the_gateway(tmp_path) -> None:
    found = fitted(tmp_path, EUREKA)
    assert yaml.safe_load(found.text)["registry"] == {SPRING: {"servers": 1}}
    [directory] = found.scenario.resolve("baseline").directories
    assert "orders" in directory.services
    assert not found.scenario.notes
    run = {"run": {"duration": "5s", "warmup": "0s", "replications": 1}}
    assert sim.run(sim.load_text(found.text, "s.yaml", run), workers=1).summary().iloc[0].answered_share == 1.0


def test_the_peers_and_timers_of_eureka(tmp_path) -> None:
    server = {"image": "me/peer", "environment": {"eureka.server.enable-self-preservation": "false"}}
    variables = {
        "eureka.client.service-url.defaultZone": "http://u:secret@peer1:8761/eureka,http://u:secret@peer2:8761/eureka",
        "EUREKA_INSTANCE_LEASE_RENEWAL_INTERVAL_IN_SECONDS": "5",
        "EUREKA_INSTANCE_LEASEEXPIRATIONDURATIONINSECONDS": "15",
    }
    found = fitted(tmp_path, compose({"peer1": server, "peer2": dict(server)}, variables))
    written = yaml.safe_load(found.text)
    assert written["registry"] == {SPRING: {"servers": 2, "renew": "5s", "lease": "15s", "self_preservation": False}}
    assert {name: one.get("registry") for name, one in written["services"].items()} == {
        "web": "static",
        "orders": None,
        "tax": "static",
    }
    assert "secret" not in found.text and not found.scenario.notes


@pytest.mark.parametrize(
    "registry, variables, expected",
    [
        ({"kv": {"image": "hashicorp/consul"}}, {"SPRING_CLOUD_CONSUL_HOST": "kv"}, {"consul": {"servers": 1}}),
        (
            {f"c{n}": {"image": "consul", "command": "agent" if n == 0 else "agent -server"} for n in range(4)},
            {"CONSUL_HTTP_ADDR": "http://c0:8500"},
            {"consul": {"servers": 3}},
        ),
        ({"kv": {"image": "bitnami/etcd"}}, {"REGISTRY_ADDRESS": "kv:2379"}, {"etcd": {"members": 1}}),
        ({}, {"EUREKA_URI": "https://eureka.example.com/eureka"}, {SPRING: {"servers": 1}}),
        ({}, {"EUREKA_URI": "http://localhost:8761/eureka"}, None),
        ({"eureka": {"image": "me/eureka"}}, {"EUREKA_URI": "http://eureka", "EUREKA_CLIENT_ENABLED": "false"}, None),
        ({"kv": {"image": "consul"}}, {"CONSUL_HOST": "kv", "SPRING_CLOUD_CONSUL_DISCOVERY_ENABLED": "false"}, None),
        ({"kv": {"image": "consul"}}, {}, None),
    ],
)
def test_what_counts_as_a_registry(tmp_path, registry: dict, variables: dict, expected: dict | None) -> None:
    assert tree(tmp_path, compose(registry, variables)).get("registry") == expected


def test_in_kubernetes_the_listed_services_have_the_registry_as_their_own(tmp_path) -> None:
    zone = {"EUREKA_CLIENT_SERVICEURL_DEFAULTZONE": "http://eureka:8761/eureka"}
    found = clusters.fitted(
        tmp_path,
        clusters.deployment("web", env=zone | {"CART_ADDR": "cart:80"}),
        clusters.deployment("cart", env=zone),
        clusters.deployment("eureka", replicas=2),
        *map(clusters.service, ("cart", "eureka")),
    )
    listed = {one.kind: (one.services, len(one.members)) for one in found.scenario.resolve("as_it_is").directories}
    assert listed == {"kubernetes": (("web",), 1), "eureka": (("cart",), 2)}
    assert not found.scenario.notes
