"""Patches keep manifests valid: they are applied, by a merge and by the real Kustomize, and checked against schemas.

Some tests need `kubectl`. Validation also needs `DSIM_TEST_SCHEMAS`, a folder with the published schemas:

- `kubernetes.json`: the strict JSON Schema definitions of Kubernetes 1.35 (`_definitions.json` of kubernetes-validate);
- `istio.yaml`: `manifests/charts/base/files/crd-all.gen.yaml` of Istio 1.30.0;
- `gateway-standard.yaml`, `gateway-experimental.yaml`: the HTTPRoute CRDs of the Gateway API 1.6.1;
- `keda.yaml`: the ScaledObject CRD of KEDA 2.17.0.
"""

import json
import os
import shutil
import subprocess
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import pytest
import yaml

from tests.importers.manifests.clusters import MESHED, deployment, service, thing
from tests.importers.manifests.test_diff import applied, diff, written
from tests.importers.manifests.test_kubernetes import TARGET, route

CPU = {"resources": {"requests": {"cpu": "100m", "memory": "1Gi"}, "limits": {"cpu": "1", "memory": "1Gi"}}}
SCALER = thing("HorizontalPodAutoscaler", "cart", **TARGET)
CONTAINER = "spec.template.spec.containers.0"
EVERYTHING = (
    "{instances: 3, cores: {request: 300m, limit: 2}, readiness_probe: {period: 2s}, stop: {pre_stop: 5s}, "
    "disruption_budget: {max_unavailable: 1}, autoscale: {kubernetes: {min: 3, max: 9, cpu: 80%}}}"
)
POLICY = "{timeout: 1s, retry: {istio: {on: [timeout]}}, eject: {envoy: {gateway_errors: 2}}, limit: envoy}"


def http_route(**rule):
    rules = [{"backendRefs": [{"name": "cart", "port": 80}], "timeouts": {"request": "2s"}} | rule]
    return thing("HTTPRoute", "cart", parentRefs=[{"group": "", "kind": "Service", "name": "cart"}], rules=rules)


def destination_rule(**policy):
    return thing("DestinationRule", "cart", host="cart", trafficPolicy=policy)


def calls(policy: str) -> str:
    return f"services: {{web: {{calls: {{cart: {policy}}}}}}}"


def cart(keys: str) -> str:
    return f"services: {{cart: {keys}}}"


class Case(NamedTuple):
    change: str
    kind: str
    path: str
    expected: Any
    """The value at `path` in the patched object of that kind."""
    others: tuple[Any, ...] = ()
    workload: dict[str, Any] = {}  # noqa: RUF012  # never modified


CASES = {
    "a simple balancer replaces a hash": Case(
        calls("{balance: envoy_round_robin}"),
        "DestinationRule",
        "spec.trafficPolicy.loadBalancer",
        {"simple": "ROUND_ROBIN"},
        (destination_rule(loadBalancer={"consistentHash": {"useSourceIp": True}}),),
    ),
    "ejection leaves locality off": Case(
        calls("{eject: envoy}"),
        "DestinationRule",
        "spec.trafficPolicy.loadBalancer",
        {"simple": "RANDOM", "localityLbSetting": {"enabled": False}},
        (destination_rule(loadBalancer={"simple": "RANDOM"}),),
    ),
    "a timeout adds no retry": Case(
        calls("{timeout: 100500ms}"),
        "HTTPRoute",
        "spec.rules.0",
        {"backendRefs": [{"name": "cart", "port": 80}], "timeouts": {"request": "100s500ms"}},
        (http_route(),),
    ),
    "no retries are an absent field": Case(
        calls("{retry: none}"), "HTTPRoute", "spec.rules.0", http_route()["spec"]["rules"][0], (http_route(retry={}),)
    ),
    "experimental retries": Case(
        calls("{retry: {attempts: 3}}"), "HTTPRoute", "spec.rules.0.retry.attempts", 2, (http_route(),)
    ),
    "a timeout keeps the retries": Case(
        calls("{timeout: 1s}"),
        "VirtualService",
        "spec.http.0.retries",
        {"attempts": 1, "retryOn": "connect-failure,502"},
        (route(timeout="2s", retries={"attempts": 1, "retryOn": "connect-failure,502"}),),
    ),
    "a sleep replaces another hook": Case(
        cart("{stop: {pre_stop: 5s}}"),
        "Deployment",
        f"{CONTAINER}.lifecycle",
        {"preStop": {"sleep": {"seconds": 5}}},
        workload={"main": {"lifecycle": {"preStop": {"httpGet": {"path": "/quit", "port": 80}}}}},
    ),
    "a probe has one handler": Case(
        cart("{liveness_probe: {endpoint: none}}"),
        "Deployment",
        f"{CONTAINER}.livenessProbe",
        {"tcpSocket": {"port": 8080}},
        workload={"main": {"livenessProbe": {"grpc": {"port": 80}}}},
    ),
    "a request stays within the limit": Case(
        cart("{memory: {limit: 512MiB}}"),
        "Deployment",
        f"{CONTAINER}.resources.requests",
        {"cpu": "100m"},
        workload={"main": CPU},
    ),
    "resources of the pod": Case(
        cart("{cores: {limit: 2}}"),
        "Deployment",
        "spec.template.spec.resources.limits.cpu",
        "2000m",
        workload={"pod": CPU},
    ),
    "recreate has no rolling update": Case(
        "rollouts: {cart: {at: 20s, service: cart}}",
        "Deployment",
        "spec.strategy",
        {"type": "Recreate"},
        workload={"strategy": {"rollingUpdate": {"maxSurge": 1}}},
    ),
    "a target of the whole pod": Case(
        cart("{autoscale: {kubernetes: {cpu: 100%}}}"),
        "HorizontalPodAutoscaler",
        "spec.metrics.0.resource.target.averageUtilization",
        50,
        (MESHED, SCALER),
        {"main": CPU},
    ),
    "new objects of Kubernetes": Case(cart(EVERYTHING), "PodDisruptionBudget", "spec.maxUnavailable", 1),
    "new objects of Istio": Case(calls(POLICY), "VirtualService", "spec.http.0.retries.retryOn", "reset"),
}


def manifests(case: Case) -> list[Any]:
    web = deployment("web", env={"CART_ADDR": "cart:80"})
    return [web, deployment("cart", **case.workload), service("cart", ports=[{"port": 80}]), *case.others]


def diff_arguments(folder: Path, case: Case) -> tuple[Any, ...]:
    if not case.change.startswith("rollouts"):
        file = written(folder, manifests(case), f"\n  x: {{{case.change}}}\n")
        return file, "--variant", "x", "--as", "kubernetes", "--from", folder / "app.yaml"
    file, other = written(folder, manifests(case), "\n"), folder / "other.yaml"
    other.write_text(file.read_text("utf-8").replace("{kubernetes: {surge: 1}}", "recreate"), "utf-8")
    return file, other, "--as", "kubernetes"


def check_value(objects: list[Any], case: Case) -> None:
    value = next(one for one in objects if (one["kind"], one["metadata"]["name"]) == (case.kind, "cart"))
    for key in case.path.split("."):
        value = value[int(key) if key.isdecimal() else key]
    assert value == case.expected


@pytest.mark.parametrize("name", CASES)
def test_a_merged_patch_gives_the_expected_value(tmp_path, name: str) -> None:
    check_value(applied(manifests(CASES[name]), diff(*diff_arguments(tmp_path, CASES[name]))), CASES[name])


def kustomized(folder: Path, case: Case) -> list[Any]:
    if not shutil.which("kubectl"):
        pytest.skip("needs the program kubectl, for its Kustomize")
    assert "is written" in diff(*diff_arguments(folder, case), "--out", folder / "patches")
    (folder / "kustomization.yaml").write_text("resources: [app.yaml]\ncomponents: [patches]\n")
    built = subprocess.run(["kubectl", "kustomize", folder], capture_output=True, text=True, timeout=60, check=False)
    assert built.returncode == 0, built.stderr
    return list(yaml.safe_load_all(built.stdout))


@pytest.mark.parametrize("name", CASES)
def test_kustomize_gives_the_expected_value(tmp_path, name: str) -> None:
    check_value(kustomized(tmp_path, CASES[name]), CASES[name])


def without_unknown_fields(schema: Any) -> Any:
    """Forbid the fields that a CRD does not list, as the API server does with strict field validation."""
    if not isinstance(schema, dict):
        return schema
    found = schema | {key: without_unknown_fields(schema[key]) for key in ("items",) if key in schema}
    if "properties" in schema:
        found["properties"] = {key: without_unknown_fields(value) for key, value in schema["properties"].items()}
        found.setdefault("additionalProperties", False)
    return found


@cache
def published_schemas(folder: Path, channel: str) -> dict[tuple[str, str], Any]:
    """Return the schema of each `apiVersion` and kind."""
    core, found = json.loads((folder / "kubernetes.json").read_text("utf-8")), {}
    for definition in core["$defs"].values():
        for name in definition.get("x-kubernetes-group-version-kind", ()):
            found[f"{name['group']}/{name['version']}".lstrip("/"), name["kind"]] = core | definition
    for file in ("istio", "keda", f"gateway-{channel}"):
        for crd in filter(None, yaml.load_all((folder / f"{file}.yaml").read_text("utf-8"), yaml.CSafeLoader)):
            for version in crd["spec"]["versions"]:
                spec = without_unknown_fields(version["schema"]["openAPIV3Schema"]["properties"]["spec"])
                key = f"{crd['spec']['group']}/{version['name']}", crd["spec"]["names"]["kind"]
                found[key] = {"properties": {"spec": spec}}
    return found


@pytest.mark.parametrize("name", CASES)
def test_kustomize_builds_objects_that_the_published_schemas_accept(tmp_path, name: str) -> None:
    from jsonschema import Draft202012Validator

    if not (folder := os.environ.get("DSIM_TEST_SCHEMAS")):
        pytest.skip("needs the published schemas in the folder DSIM_TEST_SCHEMAS; see this module's docstring")
    schemas = published_schemas(Path(folder), "experimental" if "experimental" in name else "standard")
    for built in kustomized(tmp_path, CASES[name]):
        Draft202012Validator(schemas[built["apiVersion"], built["kind"]]).validate(built)


def test_a_folder_of_patches_is_whole_or_absent(tmp_path, monkeypatch) -> None:
    arguments, write = diff_arguments(tmp_path, CASES["new objects of Istio"]), Path.write_bytes

    def write_until_full(file: Path, content: bytes) -> int:
        if file.name == "kustomization.yaml":
            raise OSError(28, "No space left on device")
        return write(file, content)

    monkeypatch.setattr(Path, "write_bytes", write_until_full)
    before = set(tmp_path.iterdir())
    assert "No space left" in diff(*arguments, "--out", tmp_path / "patches")
    assert set(tmp_path.iterdir()) == before
