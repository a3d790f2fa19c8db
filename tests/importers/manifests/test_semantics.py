"""Rules of Kubernetes, Istio, the Gateway API, KEDA and Knative. Each test names the source of its rule."""

import pytest

from sim.importers.manifests.kubernetes.unread import SPECS
from tests.importers.manifests.clusters import MESHED, deployment, fitted, pair, service, thing, tree
from tests.importers.manifests.test_kubernetes import TARGET, route

UNCONNECTED = ["refused", "connect_timeout"]
ZONED = {"topologySpreadConstraints": [{"topologyKey": "topology.kubernetes.io/zone"}]}
OPTED_OUT = {"sidecar.istio.io/inject": "false"}


def cart_policy(folder, *objects):
    return tree(folder, *objects)["services"]["web"].get("calls", {}).get("cart", {})


def requesting(cpu: str, **container):
    return {"resources": {"requests": {"cpu": cpu}, "limits": {"cpu": 2}}} | container


@pytest.mark.parametrize(
    "spec, by",
    [
        ({"strategy": {"type": "Recreate"}}, "recreate"),
        ({"minReadySeconds": 60}, {"kubernetes": {"min_ready": "1min"}}),
        ({"kind": "StatefulSet"}, "statefulset"),
        (
            {"kind": "StatefulSet", "minReadySeconds": 5, "updateStrategy": {"rollingUpdate": {"maxUnavailable": 2}}},
            {"statefulset": {"unavailable": 2, "min_ready": "5s"}},
        ),
        ({"kind": "DaemonSet"}, "statefulset"),
        (
            {"kind": "DaemonSet", "updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}},
            {"kubernetes": {"surge": 1, "unavailable": 0}},
        ),
    ],
)
def test_update_strategies(tmp_path, spec, by) -> None:
    """Kubernetes 1.35, `apps/v1/types.go`."""
    assert tree(tmp_path, *pair(**spec))["variants"]["deploy"]["rollouts"]["cart"]["by"] == by


CONTAINER_METRIC = {"name": "cpu", "container": "server", "target": {"averageUtilization": 80}}


@pytest.mark.parametrize(
    "pod, others, scaler, target",
    [
        ({"initContainers": [requesting("200m", name="proxy", restartPolicy="Always")]}, [], {}, "160%"),
        ({"initContainers": [requesting("200m", name="migrate")]}, [], {}, "80%"),
        ({}, [MESHED], {}, "120%"),
        ({}, [MESHED], {"metrics": [{"type": "ContainerResource", "containerResource": CONTAINER_METRIC}]}, "80%"),
        ({"resources": {"requests": {"cpu": "600m"}}}, [], {}, "240%"),
        ({"initContainers": [{"name": "proxy", "restartPolicy": "Always"}]}, [], {}, None),
    ],
)
def test_a_cpu_target_is_a_share_of_the_whole_pod(tmp_path, pod, others, scaler, target) -> None:
    """Kubernetes 1.35, `calculateRequests` in `replica_calculator.go`; Istio 1.30 injects a request of 100m."""
    objects = (
        *pair(main=requesting("200m"), pod=pod),
        *others,
        thing("HorizontalPodAutoscaler", "x", **TARGET, **scaler),
    )
    assert tree(tmp_path, *objects)["services"]["cart"].get("autoscale", {}).get("kubernetes", {}).get("cpu") == target


def test_resources_of_the_pod_apply_to_a_container_without_its_own(tmp_path) -> None:
    """Kubernetes 1.35, `PodSpec.resources`."""
    pod = {"resources": {"limits": {"cpu": "500m", "memory": "256Mi"}}}
    cart = tree(tmp_path, *pair(pod=pod), thing("HorizontalPodAutoscaler", "x", **TARGET))["services"]["cart"]
    assert (cart["cores"]["limit"], cart["memory"]) == ("500m", {"limit": "256MiB"})
    assert cart["autoscale"]["kubernetes"]["cpu"] == "80%"


def test_the_window_and_the_delay_of_knative(tmp_path) -> None:
    """Knative Serving 1.18.0, `pkg/apis/autoscaling/register.go`."""
    notes = {"autoscaling.knative.dev/window": "10m", "autoscaling.knative.dev/scale-down-delay": "15m"}
    template = {"metadata": {"annotations": notes}, "spec": {"containers": [{"image": "web"}]}}
    web = tree(tmp_path, thing("Service", "web", api="serving.knative.dev/v1", template=template))["services"]["web"]
    assert web["autoscale"]["knative"] == {"max": 10, "window": "10min", "scale_down_delay": "15min"}


@pytest.mark.parametrize(
    "conditions, port, on",
    [
        ("connect-failure", "http", UNCONNECTED),
        ("connect-failure,refused-stream,unavailable", "http", UNCONNECTED),
        ("connect-failure,unavailable,deadline-exceeded", "grpc", ["refused", "shed", "connect_timeout"]),
        ("reset", "http", ["timeout", "refused", "reset", "connect_timeout"]),
        ("504", "http", None),
    ],
)
def test_retry_conditions(tmp_path, conditions: str, port: str, on) -> None:
    """Envoy, `wouldRetryFromHeaders` and `wouldRetryFromReset` in `retry_state_impl.cc` (commit 00bd11e3)."""
    rule = route(retries={"attempts": 3, "perTryTimeout": "50ms", "retryOn": conditions})
    retry = cart_policy(tmp_path, *pair()[:2], service("cart", ports=[{"name": port}]), rule)["retry"]
    assert retry == ({"istio": {"attempts": 4, "on": on}} if on else "none")


@pytest.mark.parametrize(
    "port, retry", [({"name": "http"}, "istio"), ({"appProtocol": "grpc"}, "istio_grpc"), ({"name": "tcp-x"}, None)]
)
def test_the_default_retries_depend_on_the_protocol(tmp_path, port, retry) -> None:
    """Istio 1.30.0, `defaultRetryOn` in `retry.go`, and `ConvertProtocol`."""
    assert cart_policy(tmp_path, MESHED, *pair()[:2], service("cart", ports=[port])).get("retry") == retry


def test_the_sidecar_of_the_caller_decides(tmp_path) -> None:
    """Istio 1.30.0 builds routes and their retries for the outbound listeners of a sidecar, and for gateways."""
    web, cart, address = pair()
    outside = deployment("web", labels={"app": "web"} | OPTED_OUT, env={"CART_ADDR": "cart:80"})
    rest = MESHED, address, route(timeout="2s")
    assert not cart_policy(tmp_path, outside, cart, *rest)
    assert any("do not apply to web → cart" in note for note in fitted(tmp_path, outside, cart, *rest).notes)
    found = tree(tmp_path, web, deployment("cart", labels={"app": "cart"} | OPTED_OUT), *rest)
    assert found["services"]["web"]["calls"]["cart"]["timeout"] == "2s"
    assert "retry" not in found["traffic"]["users"]


def test_outlier_detection(tmp_path) -> None:
    """Istio 1.30.0, `applyOutlierDetection`; `DefaultMeshConfig` enables locality failover."""
    outliers = {"outlierDetection": {"consecutive5xxErrors": 0, "consecutiveGatewayErrors": 2}}
    policy = cart_policy(tmp_path, *pair(pod=ZONED), thing("DestinationRule", "x", host="cart", trafficPolicy=outliers))
    assert policy["eject"]["envoy"] == {"errors": "none", "gateway_errors": 2, "deviations": "none", "panic": "0%"}
    assert policy["locality"] == "envoy"
    disabled = outliers | {"loadBalancer": {"localityLbSetting": {"enabled": False}}}
    rule = thing("DestinationRule", "x", host="cart", trafficPolicy=disabled)
    assert "locality" not in cart_policy(tmp_path, *pair(pod=ZONED), rule)


ROOT = {"path": {"type": "PathPrefix", "value": "/"}}


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize(
    "usual, special",
    [
        (ROOT, ROOT | {"headers": [{"name": "x-canary", "value": "yes"}]}),
        (ROOT, {"path": {"type": "Exact", "value": "/"}}),
        ({"path": {"value": "/api"}}, {"path": {"value": "/api/beta"}}),
    ],
)
def test_the_least_specific_rule_of_an_http_route_is_the_usual_one(tmp_path, usual, special, step: int) -> None:
    """Gateway API 1.6.1, `HTTPRouteRule.Matches`: rules rank by specificity, not by order."""
    rules = [{"matches": [match], "backendRefs": [{"name": to}]} for match, to in ((usual, "cart"), (special, "beta"))]
    http_route = thing("HTTPRoute", "x", parentRefs=[{"kind": "Service", "name": "cart"}], rules=rules[::step])
    found = tree(tmp_path, *pair(), deployment("beta"), service("beta"), http_route)
    assert {"call": "cart"} in found["services"]["web"]["steps"]
    assert [source["to"] for source in found["traffic"].values()] == ["web"]


def unread_note(folder, *objects) -> str:
    return " ".join(note for note in fitted(folder, *objects).notes if note.startswith("Not read"))


def test_an_unknown_key_of_any_used_kind_is_named(tmp_path) -> None:
    objects = [thing(kind, "cart", **{f"new{kind}Key": 1}) for kind in SPECS if kind not in ("Pod", "KnativeService")]
    workloads = ("StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Rollout", "DeploymentConfig")
    objects = [one for one in objects if one["kind"] not in (*workloads, "ScaledJob")]
    note = unread_note(tmp_path, *pair(), *objects)
    assert all(f"new{one['kind']}Key at " in note for one in objects)


def test_nested_keys_and_annotations_are_named_without_their_values(tmp_path) -> None:
    main = {"resources": {"limits": {"nvidia.com/gpu": 1}}, "lifecycle": {"postStart": {"exec": {"command": "s3cret"}}}}
    objects = pair(main=main, pod={"priorityClassName": "s3cret"}, paused=True)
    objects[1]["spec"]["template"]["metadata"]["annotations"] = {"proxy.istio.io/config": "s3cret", "team": "a"}
    rule = route(retries={"attempts": 1, "retryRemoteLocalities": True}, fault={})
    note = unread_note(tmp_path, *objects, service("web", sessionAffinity="ClientIP"), rule)
    names = "nvidia.com/gpu postStart priorityClassName paused proxy.istio.io/config sessionAffinity fault retryRemote"
    assert all(name in note for name in names.split()) and "s3cret" not in note and "team" not in note


def test_defaults_and_irrelevant_keys_are_not_named(tmp_path) -> None:
    main = {"imagePullPolicy": "Always", "securityContext": {"runAsUser": 1}, "terminationMessagePath": "/x"}
    objects = pair(main=main, pod={"dnsPolicy": "ClusterFirst", "serviceAccountName": "a"}, revisionHistoryLimit=1)
    assert not unread_note(tmp_path, *objects, service("web", sessionAffinity="None", clusterIP="10.0.0.1"))
