"""Import of real-world manifests, following the API references of Kubernetes, Istio, KEDA and the Gateway API."""

import json

import pytest
import yaml

import sim
from sim.core.errors import DsimError
from sim.engine import Simulation
from sim.importers.manifests.kubernetes import routes
from sim.importers.manifests.kubernetes.objects import parse_quantity
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import summarize_notes
from sim.ui.report.commands.fit import fit_document
from tests.importers.manifests.clusters import deployment, fitted, pair, service, thing, tree
from tests.importers.manifests.test_compose import calls

CPU = {"resources": {"requests": {"cpu": "100m"}}}
TARGET = {"scaleTargetRef": {"kind": "Deployment", "name": "cart"}, "minReplicas": 2, "maxReplicas": 5}
FULL = {
    "resources": {"limits": {"cpu": 0.2, "memory": "128M"}, "requests": {"memory": "64Mi"}},
    "readinessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 5, "successThreshold": 2},
    "livenessProbe": {"httpGet": {"port": 80}, "initialDelaySeconds": 30, "timeoutSeconds": 0},
    "startupProbe": {"grpc": {"port": 80}, "failureThreshold": 30},
    "lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", "sleep 7"]}}},
}


def route(**rule):
    return thing("VirtualService", "cart", hosts=["cart"], http=[{"route": [{"destination": {"host": "cart"}}]} | rule])


@pytest.mark.parametrize("text, value", [("200m", 0.2), ("128Mi", 2**27), ("128M", 128e6), ("1e3", 1e3), ("1GB", None)])
def test_quantities(text: str, value: float | None) -> None:
    assert parse_quantity(text) == value


def test_a_pod(tmp_path) -> None:
    strategy = {"rollingUpdate": {"maxSurge": "50%", "maxUnavailable": 0}}
    objects = pair(main=FULL, pod={"terminationGracePeriodSeconds": 45}, replicas=3, strategy=strategy)
    containers = objects[1]["spec"]["template"]["spec"]["containers"]
    containers.insert(0, {"name": "cloud-sql-proxy", "image": "x", "resources": {"limits": {"cpu": 4}}})
    found = tree(tmp_path, *objects)
    cart = found["services"]["cart"]
    assert (cart["instances"], cart["cores"]) == (3, {"request": "200m", "limit": "200m"})
    assert cart["memory"] == {"limit": "128MB", "base": "64MiB"} and cart["stop"] == {"pre_stop": "7s", "grace": "45s"}
    assert cart["readiness_probe"] == {"period": "5s", "successes": 2, "endpoint": "none"}
    assert (cart["liveness_probe"], cart["startup_probe"]) == ({"initial_delay": "30s"}, {"failures": 30})
    assert found["variants"]["deploy"]["rollouts"]["cart"]["by"] == {"kubernetes": {"surge": "50%", "unavailable": 0}}
    assert found["services"]["web"]["readiness_probe"] == "none"


def test_calls_are_found_in_variables_and_resolved_through_labels(tmp_path) -> None:
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "all", "namespace": "a"}}
    settings["data"] = {"PAY_ADDR": "pay.b.svc.cluster.local:5000", "name": "basket", "MAIL_URL": "http://mail"}
    env = {"WHO": {"valueFrom": {"configMapKeyRef": {"name": "all", "key": "name"}}}, "URL": "http://$(WHO):80/x"}
    web = deployment("web", "a", env=env, main={"envFrom": [{"configMapRef": {"name": "all"}}]})
    others = [deployment("cart", at) for at in "ab"] + [service("basket", "a", "cart"), service("pay", "b", "cart")]
    found = fitted(tmp_path, settings, web, *others, thing("CronJob", "report"))
    assert sorted(calls(yaml.safe_load(found.text)["services"]["web"])) == ["cart-a", "cart-b"]
    assert "MAIL_URL of web" in found.notes[0] and "left out: report" in found.notes[1]


def test_a_database_is_known_by_its_name(tmp_path) -> None:
    found = tree(tmp_path, deployment("orders-service"), deployment("orders-db"))
    assert calls(found["services"]["orders-service"]) == ["orders-db"] and list(found["traffic"]) == ["users"]


def test_limits_of_memory_alone_take_one_line(tmp_path) -> None:
    many = [deployment(name, main={"resources": {"limits": {"memory": "1Gi"}}}) for name in "abcdef"]
    [line] = summarize_notes(scenario_notes(fitted(tmp_path, *many).scenario), "x")
    assert line.startswith("No effect: memory of a, b and 4 more, since")


def test_a_selector_with_a_typo(tmp_path) -> None:
    [warning] = fitted(tmp_path, *pair()[:2], service("cart", app="crat")).warnings
    assert "Service cart selects no pod" in warning and "app: crat, and Deployment cart has app: cart" in warning


@pytest.mark.parametrize(
    "spec",
    [
        {"targetCPUUtilizationPercentage": 60},
        {"cpuUtilization": {"targetPercentage": 60}},
        {"metrics": [{"type": "Resource", "resource": {"name": "cpu", "targetAverageUtilization": 60}}]},
        {"metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"averageUtilization": 60}}}]},
        {"metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"averageValue": "60m"}}}]},
    ],
)
def test_autoscalers_of_all_versions(tmp_path, spec) -> None:
    down = {"stabilizationWindowSeconds": 60, "policies": [{"type": "Pods", "value": 1, "periodSeconds": 30}]}
    scaler = thing("HorizontalPodAutoscaler", "x", **TARGET, **spec, behavior={"scaleDown": down})
    cart = tree(tmp_path, *pair(main=CPU, replicas=9), scaler)["services"]["cart"]
    behavior = {"scale_down": {"window": "1min", "policies": [{"type": "pods", "value": 1, "period": "30s"}]}}
    assert cart["instances"] == 5
    assert cart["autoscale"] == {"kubernetes": {"min": 2, "max": 5, "cpu": "60%", "behavior": behavior}}


def test_an_autoscaler_without_a_request_never_scales(tmp_path) -> None:
    found = fitted(tmp_path, *pair(), thing("HorizontalPodAutoscaler", "x", **TARGET))
    assert "never scales" in found.warnings[0] and "autoscale:" not in found.text and "instances: 2" in found.text


def test_keda(tmp_path) -> None:
    users = [deployment(name, env={"AMQP_URL": "amqp://mq"}) for name in ("web", "mailer")]
    trigger = {"type": "rabbitmq", "metadata": {"mode": "QueueLength", "value": "20"}}
    scaler = thing("ScaledObject", "x", scaleTargetRef={"name": "mailer"}, maxReplicaCount=8, triggers=[trigger])
    users[1]["spec"]["replicas"] = 0
    broker = deployment("mq", main={"image": "rabbitmq:4"}, kind="StatefulSet")
    mailer = tree(tmp_path, *users, broker, service("web", type="NodePort"), scaler)["services"]["mailer"]
    assert mailer["autoscale"] == {"keda": {"min": 0, "max": 8, "queue": 20}} and "consume" in mailer


def test_zones_and_budgets_have_an_effect(tmp_path) -> None:
    spread = {"topologySpreadConstraints": [{"topologyKey": "topology.kubernetes.io/zone"}]}
    selector = {"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]}
    budget = thing("PodDisruptionBudget", "x", minAvailable="50%", selector=selector)
    scenario = fitted(tmp_path, *pair(main=FULL, pod=spread, replicas=3), budget).scenario
    model = scenario.resolve("drain")
    web, cart = model.services[:2]
    zones = {node.name: node.zone for node in model.nodes}
    assert {zones[instance.node] for instance in cart.instances} == {"a", "b", "c"}
    assert (web.budget, cart.budget.min_available) == (None, 0.5)
    assert [note.what for note in scenario_notes(scenario)] == [
        "web and kubernetes are in no zone, so no outage reaches them"
    ]
    run = Simulation(scenario.resolve("drain", ["run.duration=40s"])).run()
    assert run.logged("deregistered")[0].subject == "cart-1"


def test_many_pods_with_limits_share_nodes(tmp_path) -> None:
    found = tree(tmp_path, *[deployment(name, main=FULL, replicas=40) for name in "abc"], deployment("free"))
    assert [service.get("nodes") for service in found["services"].values()] == ["plain", "plain", "plain", None]


def test_a_budget_for_several_workloads(tmp_path) -> None:
    budget = thing("PodDisruptionBudget", "x", minAvailable=2, selector={})
    found = tree(tmp_path, *pair(replicas=2), budget)["services"]
    assert [found[name]["disruption_budget"]["min_available"] for name in ("web", "cart")] == [0, 1]


def check_retries(tmp_path) -> None:
    """Istio's `attempts` are retries."""
    rule = route(timeout="2s", retries={"attempts": 3, "perTryTimeout": "0.5s", "retryOn": "gateway-error"})
    policy = tree(tmp_path, *pair(), rule)["services"]["web"]["calls"]["cart"]
    assert (policy["timeout"], policy["deadline"]) == ("500ms", "2s")
    assert policy["retry"] == {
        "istio": {"attempts": 4, "on": ["timeout", "refused", "reset", "shed", "connect_timeout"]}
    }


def test_retries_of_istio(tmp_path) -> None:
    check_retries(tmp_path)
    for rule, retry in ((route(), "istio"), (route(retries={"attempts": 0}), "none")):
        assert tree(tmp_path, *pair(), rule)["services"]["web"]["calls"]["cart"]["retry"] == retry


def test_retries_taken_for_attempts_are_noticed(tmp_path, monkeypatch) -> None:
    right = routes._retry_policy
    monkeypatch.setattr(routes, "_retry_policy", lambda body, retries, *more: right(body, retries - 1, *more))
    with pytest.raises(AssertionError):
        check_retries(tmp_path)


def test_subsets_pools_and_ejection(tmp_path) -> None:
    versions = [deployment(f"cart-{v}", labels={"app": "cart", "track": v}, replicas=2) for v in ("old", "new", "off")]
    policy = {
        "loadBalancer": {"simple": "RANDOM", "localityLbSetting": {"enabled": True}},
        "connectionPool": {"tcp": {"maxConnections": 7}},
        "outlierDetection": {"consecutive5xxErrors": 3, "baseEjectionTime": "10m", "maxEjectionPercent": 50},
    }
    subsets = [{"name": v, "labels": {"track": v}} for v in ("old", "new")]
    rule = thing("DestinationRule", "x", host="cart.default.svc.cluster.local", trafficPolicy=policy, subsets=subsets)
    to = [{"destination": {"host": "cart", "subset": v}, "weight": n} for v, n in (("old", 90), ("new", 10))]
    found = tree(tmp_path, pair()[0], service("cart"), *versions, rule, route(route=to))["services"]
    assert [branch["weight"] for branch in found["cart"]["steps"][1]["choose"]] == [90, 10] and "cart-off" not in found
    own = found["cart"]["calls"]["cart-new"]
    assert (own["balance"], own["locality"], own["limit"]["envoy"]["connections"]) == ("random", "envoy", 7)
    assert own["eject"] == {
        "envoy": {"errors": 3, "deviations": "none", "out_for": "10min", "share": "50%", "panic": "0%"}
    }


def test_the_gateway_api_and_ingress(tmp_path) -> None:
    rule = {"backendRefs": [{"name": "web"}], "timeouts": {"request": "3s"}, "retry": {"attempts": 1, "codes": [500]}}
    front = thing("HTTPRoute", "x", parentRefs=[{"name": "gate"}], rules=[rule])
    users = tree(tmp_path, *pair(), service("web"), front)["traffic"]["users"]
    assert users["timeout"] == "3s" and users["retry"] == {
        "istio": {"attempts": 2, "on": ["error", "refused", "reset", "connect_timeout"]}
    }
    ingress = thing("Ingress", "x", rules=[{"http": {"paths": [{"backend": {"serviceName": "web"}}]}}])
    assert "no known caller" not in fitted(tmp_path, *pair(), service("web"), ingress).text


@pytest.mark.parametrize("kind", ["DEPLOYMENT", "CloneSet", None])
def test_an_unknown_kind_is_reported(tmp_path, kind: str | None) -> None:
    [warning] = fitted(tmp_path, deployment("web"), deployment("cart") | {"kind": kind}).warnings
    assert "kind" in warning and "left out" in warning


def test_pasted_and_escaped_files(tmp_path) -> None:
    web = deployment("web", env={"GREETING": "\U0001f600"}, replicas=3)
    for text in (json.dumps(web), "```yaml\n" + yaml.safe_dump(web).replace(": ", ":\xa0") + "```\n"):
        (tmp_path / "a.yaml").write_text(text, encoding="utf-8")
        assert "instances: 3" in sim.fit(tmp_path).text


def test_lists_and_json_say_the_same(tmp_path) -> None:
    owned = deployment("cart-5f", kind="ReplicaSet")
    owned["metadata"]["ownerReferences"] = [{"kind": "Deployment"}]
    (tmp_path / "all.json").write_text(json.dumps({"items": [*pair(), owned], "kind": "List"}, indent="\t"))
    from_json, from_yaml = yaml.safe_load(sim.fit(tmp_path / "all.json").text), tree(tmp_path, None, *pair())
    assert from_json.pop("origins").keys() == from_yaml.pop("origins").keys()  # they name the files
    assert from_json == from_yaml


@pytest.mark.parametrize(
    "name, text, said",
    [
        ("kustomization.yaml", "resources: [a.yaml]", "kubectl kustomize"),
        ("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0", "helm template"),
        ("a.yaml", "apiVersion: v1\nkind: Service\nmetadata:\n  name: {{ .Release.Name }}", "helm template"),
        ("a.yaml", yaml.safe_dump(route()), "has 1 VirtualService, but no workload"),
    ],
)
def test_missing_information_is_reported(tmp_path, name: str, text: str, said: str) -> None:
    (tmp_path / name).write_text(text, "utf-8")
    for place in (tmp_path, tmp_path / name):
        with pytest.raises(DsimError, match=said):
            sim.fit(place)


def test_secrets_are_not_copied_into_the_scenario(tmp_path) -> None:
    word = "hunter2"
    env = {"DB_URL": f"postgres://me:{word}@db/{word}", "API_URL": f"http://{word}", "CART_TIMEOUT": word}
    web = deployment("web", env=env, main={"args": [f"--key={word}"], "resources": {"limits": {"cpu": word}}})
    web["metadata"]["annotations"] = web["spec"]["template"]["metadata"]["annotations"] = {"token": word}
    secret = thing("Secret", word) | {"stringData": {word: word}}
    db = deployment("db", main={"image": "postgres"}, env={"POSTGRES_PASSWORD": word})
    found = fitted(tmp_path, web, db, secret, secret | {"data": {"a": word}})
    assert "db.read" in found.text or "db.write" in found.text
    assert word not in found.text + json.dumps(fit_document(found, "x")) + repr(found.scenario.models)
    with pytest.raises(DsimError) as error:
        fitted(tmp_path, secret)
    assert word not in str(error.value)


@pytest.mark.parametrize(
    "text, what",
    [(yaml.safe_dump_all(pair()), "a Kubernetes manifest"), ("services:\n  a:\n    image: b", "a Compose file")],
)
def test_manifests_are_not_accepted_as_scenarios(tmp_path, text: str, what: str) -> None:
    (tmp_path / "a.yaml").write_text(text, "utf-8")
    with pytest.raises(DsimError, match=f"is {what}.*, not a scenario; dsim fit"):
        sim.load(tmp_path / "a.yaml")


def test_a_rollout_runs_the_pods_of_the_deployment_that_it_names(tmp_path) -> None:
    lent = deployment("web", replicas=0, main={"resources": {"requests": {"cpu": "200m"}}})
    rollout = thing("Rollout", "web", replicas=5, workloadRef={"kind": "Deployment", "name": "web"})
    ((name, web),) = tree(tmp_path, lent, rollout, service("web"))["services"].items()
    assert (name, web["instances"], web["cores"]) == ("web", 5, {"request": "200m"})


def test_calls_are_found_in_mounted_files_and_behind_secrets(tmp_path) -> None:
    text = "# old: http://gone:80\nurl: http://ann:hunter2@cart:80/\n"
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own"}, "data": {"app.yaml": text}}
    hidden = {"valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}
    web = deployment(
        "web",
        env={"DATABASE_URL": hidden, "REDIS_URL": hidden},
        main={"volumeMounts": [{"name": "v"}]},
        pod={"volumes": [{"name": "v", "configMap": {"name": "own"}}]},
    )
    stores = deployment("x-pg", main={"image": "postgres"}), deployment("x-node", main={"image": "redis"}, replicas=3)
    found = fitted(tmp_path, web, settings, deployment("cart"), deployment("gone"), *stores)
    assert set(next(service for service in found.services if service.name == "web").calls) == {"cart", "x-pg", "x-node"}
    assert "hunter2" not in repr(vars(found)) and "x-node has 3 servers" in found.warnings[0]


def ingress(to: str, **notes: str):
    found = thing("Ingress", f"to-{to}", rules=[{"http": {"paths": [{"backend": {"service": {"name": to}}}]}}])
    prefix = "nginx.ingress.kubernetes.io/"
    found["metadata"]["annotations"] = {prefix + key.replace("_", "-"): value for key, value in notes.items()}
    return found


def test_a_canary_of_an_ingress_gets_its_weight(tmp_path) -> None:
    ways = ingress("old"), ingress("new", canary="true", canary_weight="50", canary_weight_total="1000")
    found = tree(tmp_path, deployment("old"), deployment("new"), *ways)
    (_, choice) = found["services"][found["traffic"]["users"]["to"]]["steps"]
    assert [(branch["weight"], branch["steps"][0]["call"]) for branch in choice["choose"]] == [(95, "old"), (5, "new")]


def test_a_rule_for_all_hosts_holds_where_there_is_no_other(tmp_path) -> None:
    rules = [
        thing("DestinationRule", name, host=host, trafficPolicy={"loadBalancer": {"simple": name}})
        for name, host in (
            ("RANDOM", "*.default.svc.cluster.local"),
            ("LEAST_CONN", "*.local"),
            ("ROUND_ROBIN", "cart"),
        )
    ]
    gate = thing("VirtualService", "in", gateways=["gate"], http=[{"route": [{"destination": {"host": "web"}}]}])
    found = tree(tmp_path, *pair(), service("web"), gate, *rules)
    assert found["traffic"]["users"]["balance"] == "random"
    assert found["services"]["web"]["calls"]["cart"]["balance"] == "envoy_round_robin"


def test_unread_settings_that_affect_calls_are_named(tmp_path) -> None:
    mirror = {"backendRefs": [{"name": "web"}], "filters": [{"requestMirror": {}}]}
    found = fitted(
        tmp_path,
        *pair(),
        thing("DestinationRule", "a", host="cart", trafficPolicy={"portLevelSettings": []}),
        thing("HTTPRoute", "b", rules=[mirror]),
        thing("BackendTrafficPolicy", "c"),
        ingress("web", proxy_read_timeout="5"),
    )
    (note,) = (line for line in found.notes if line.startswith("Not read"))
    assert all(
        phrase in note for phrase in ("portLevelSettings", "a mirror", "BackendTrafficPolicy c", "proxy-read-timeout")
    )


def test_limits_of_knative_and_the_least_pods_of_keda(tmp_path) -> None:
    def knative(name: str, notes: dict[str, str], **pod):
        meta = {"annotations": {f"autoscaling.knative.dev/{key}": value for key, value in notes.items()}}
        pod["containers"] = [{"image": name, "resources": {"requests": {"cpu": 1}}}]
        return thing("Service", name, api="serving.knative.dev/v1", template={"metadata": meta, "spec": pod})

    found = tree(
        tmp_path,
        knative("hard", {"target": "10", "min-scale": "12"}, containerConcurrency=2, timeoutSeconds=20),
        knative("busy", {"metric": "cpu", "target": "70"}),
        deployment("web"),
        thing("ScaledObject", "s", scaleTargetRef={"name": "web"}, minReplicaCount=3, triggers=[{"type": "cron"}]),
    )
    hard, busy, web = (found["services"][name] for name in ("hard", "busy", "web"))
    assert (hard["instances"], hard["autoscale"]["knative"]["target"], web["instances"]) == (12, 2, 3)
    assert hard["concurrency"] == {"threads": {"workers": 2}} and found["traffic"]["hard"]["timeout"] == "20s"
    assert busy["autoscale"]["kubernetes"]["cpu"] == "70%"


def test_a_dry_run_of_helm_has_notes_behind_its_manifests(tmp_path) -> None:
    text = f"NAME: web\nMANIFEST:\n---\n{yaml.safe_dump(deployment('web'))}\nNOTES:\n1. Open it: so: here\n"
    (tmp_path / "out").write_text(text, "utf-8")
    assert [service.name for service in sim.fit(tmp_path / "out").services] == ["web"]
