"""`dsim diff`: a patch that is applied to the manifests and fitted again gives the better scenario."""

import json

import pytest
import yaml

import sim
from sim.importers.manifests.kubernetes import mesh_edits
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.ui.cli.commands import app
from tests.importers.manifests.clusters import MESHED, deployment, fitted, pair, service, thing
from tests.importers.manifests.test_kubernetes import FULL, TARGET, route
from tests.ui.cli.command import CachingRunner

KEYS = ("initial_instances", "cores", "memory", "stop", "autoscale", "disruption_budget", "probes", "readiness")
BETTER = """
  better:
    services:
      cart:
        instances: 4
        cores: {request: 250m, limit: 1}
        memory: {limit: 1GiB, base: 100MB}
        readiness_probe: {period: 2s, endpoint: health}
        liveness_probe: none
        stop: {pre_stop: 9s, grace: 1min}
        disruption_budget: {max_unavailable: 1, min_available: null}
        autoscale: {kubernetes: {min: 4, max: 9, cpu: 50%, behavior: {scale_up: {window: 30s}}}}
      web:
        calls:
          cart:
            timeout: 300ms
            deadline: 1s
            retry: {istio: {attempts: 2, on: [timeout, refused, reset, shed, connect_timeout]}}
            balance: random
            eject: {envoy: {errors: 2, share: 50%, deviations: none}}
            limit: {envoy: {connections: 20}}
"""
SELECTOR = {"matchLabels": {"app": "cart"}}
BESIDE = [
    thing("HorizontalPodAutoscaler", "scaler", **TARGET),
    thing("PodDisruptionBudget", "budget", minAvailable=1, selector=SELECTOR),
    route(timeout="5s", match=[{"port": 80}]),
    thing("DestinationRule", "rule", host="cart", trafficPolicy={"outlierDetection": {"interval": "1s"}}),
]


def diff(*arguments) -> str:
    return CachingRunner().invoke(app, ["diff", *map(str, arguments)]).output


def written(folder, objects, variant: str):
    file = folder / "shop.yaml"
    file.write_text(fitted(folder, *objects).text.replace("  as_it_is: {}\n", "  as_it_is: {}" + variant))
    return file


def merged(old, patch):
    """RFC 7386, but that containers are merged by name."""
    if not isinstance(patch, dict):
        return patch
    found = dict(old) if isinstance(old, dict) else {}
    for key, value in patch.items():
        if key == "containers":
            own = {item["name"]: item for item in value}
            found[key] = [merged(item, own.get(item["name"], {})) for item in old[key]]
        else:
            found[key] = merged(found.get(key), value)
    return {key: value for key, value in found.items() if value is not None}


def applied(objects, text: str):
    patches = {(patch["kind"], patch["metadata"]["name"]): patch for patch in yaml.safe_load_all(text)}
    found = [
        merged(manifest, patches.pop((manifest["kind"], manifest["metadata"]["name"]), {})) for manifest in objects
    ]
    return [manifest for manifest in found if "$patch" not in manifest] + list(patches.values())


def check_round_trip(folder, beside) -> None:
    objects = [MESHED, *pair(main=FULL), *beside]
    file = written(folder, objects, BETTER)
    text = diff(file, "--variant", "better", "--as", "kubernetes", "--from", folder / "app.yaml")
    assert "Not in the patches" not in text
    better, again = sim.load(file), fitted(folder, *applied(objects, text)).scenario
    one, other = better.forms["better"].services["cart"], again.forms["as_it_is"].services["cart"]
    assert [repr(getattr(one, key)).replace("'health'", "''") for key in KEYS] == [
        repr(getattr(other, key)) for key in KEYS
    ]
    policies = [
        next(iter_calls_with_policies(model.services, ()))[2]
        for model in (better.models["better"], again.models["as_it_is"])
    ]
    assert policies[0] == policies[1]


@pytest.mark.parametrize("beside", [[], BESIDE], ids=["new objects", "patches"])
def test_patched_manifests_fit_to_the_better_scenario(tmp_path, beside) -> None:
    check_round_trip(tmp_path, beside)


def test_attempts_written_as_retries_are_noticed(tmp_path, monkeypatch) -> None:
    right = mesh_edits._istio_route_fields
    monkeypatch.setattr(
        mesh_edits, "_istio_route_fields", lambda policy: merged(right(policy), {"retries": {"attempts": 2}})
    )
    with pytest.raises(AssertionError):
        check_round_trip(tmp_path, [])


def test_changes_that_no_manifest_can_express_are_listed(tmp_path) -> None:
    objects = [
        deployment("web", "shop", env={"CART_TIMEOUT": "2s"}),
        deployment("cart", "shop"),
        service("cart", "shop"),
    ]
    cart = "{instances: 2, limit: codel, stop: {on_sigterm: exit}, liveness_probe: {timeout: 500ms}}"
    file = written(
        tmp_path, objects, f"\n  x: {{services: {{cart: {cart}, web: {{calls: {{cart: {{timeout: 1s}}}}}}}}}}\n"
    )
    text = diff(file, "--variant", "x", "--as", "kubernetes")
    head = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "cart", "namespace": "shop"}}
    assert list(yaml.safe_load_all(text)) == [head | {"spec": {"replicas": 2}}]
    assert all(said in text for said in ("codel", "on_sigterm", "whole seconds", "change CART_TIMEOUT at", "-n shop"))
    assert "is written" in diff(file, "--variant", "x", "--as", "kubernetes", "--out", tmp_path / "out")
    assert yaml.safe_load((tmp_path / "out/kustomization.yaml").read_text("utf-8"))["patches"] == [
        {"path": "deployment-shop-cart.yaml"}
    ]


def test_two_files(tmp_path) -> None:
    one, other = (
        written(tmp_path, pair(replicas=2, pod={"terminationGracePeriodSeconds": 60}), "\n"),
        tmp_path / "b.yaml",
    )
    text = one.read_text("utf-8").replace("instances: 2", "replicas: 3").replace("grace: 1min", "grace: 60s")
    other.write_text(text.replace("service: cart}", "service: cart, by: {kubernetes: {unavailable: 0}}}"))
    assert (
        diff(one, other).splitlines()[0] == "services.cart.instances: 2 → 3" and len(diff(one, other).splitlines()) == 2
    )
    assert json.loads(diff(one, other, "--json"))["changes"][0] == {
        "path": ["services", "cart", "instances"],
        "old": 2,
        "new": 3,
    }
    [patch] = yaml.safe_load_all(diff(one, other, "--as", "kubernetes"))
    assert patch["spec"]["strategy"]["rollingUpdate"] == {"maxSurge": "25%", "maxUnavailable": 0}
    assert diff(one, one) == "Nothing differs.\n" and "--variant" in diff(one)
    assert "dsim fit" in diff("quickstart", "quickstart", "--as", "kubernetes")
