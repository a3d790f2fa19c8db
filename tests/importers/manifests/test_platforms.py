"""Gateways, messages, Procfiles, ECS and Terraform give the right call graph, in a scenario that loads."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import sim
from sim.core.confinement import confined
from sim.importers.fitting.description import FitOptions, describe_metrics
from sim.importers.fitting.inputs.sources import read_sources
from sim.scenario import load_text

DATA = Path(__file__).parents[1] / "data"


class Fitted:
    def __init__(self, *files: Path) -> None:
        description = describe_metrics(read_sources(files).known, FitOptions("shop"))
        self.text, self.notes, graph = description.write("shop.yaml").text, description.notes, description.graph
        assert description.service_rows() and not description.writer.warnings
        self.tree, self.entries = yaml.load(self.text, yaml.CSafeLoader), graph.entries
        self.services = self.tree["services"]
        self.calls = {name: sorted(link.callee for link in links) for name, links in graph.calls.items() if links}
        self.publishers = {name: queue.publishers for name, queue in graph.queue_of.items()}


def write_files(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")


def project(folder: Path, services: str, files: dict[str, str] | None = None) -> Fitted:
    write_files(folder, {"compose.yaml": f"services: {{{services}}}", **(files or {})})
    return Fitted(folder / "compose.yaml")


def test_a_gateway_calls_its_cache_and_then_one_backend(tmp_path: Path) -> None:
    services = "gateway: {image: g, ports: [80], links: [a, b, kv]}, a: {image: a}, b: {image: b}, kv: {image: redis}"
    _, cache, choice = project(tmp_path, services).services["gateway"]["steps"]
    assert cache == {"call": "kv.get"}
    assert choice["choose"] == [{"weight": 1, "steps": [{"call": name}]} for name in "ab"]


@pytest.mark.parametrize("broker", ["rabbitmq", "kafka", "elasticmq"])
def test_a_queue_may_have_the_name_of_a_built_in_endpoint(broker: str, tmp_path: Path) -> None:
    services = "web: {image: x, ports: [80], links: [mq]}, transaction: {image: y, links: [mq]}"
    text = project(tmp_path, f"{services}, mq: {{image: {broker}}}").text
    assert "publish: mq.transaction" in text
    scenario = load_text(text, "shop.yaml").changed(["run.duration=10s"])
    assert sim.run(scenario, replications=1).runs[0].scope("endpoint", "transaction.main").cohort.outcomes["ok"] > 50


def test_a_gateway_forwards_to_one_of_its_dependencies() -> None:
    fitted = Fitted(DATA / "gateway.yml")
    assert fitted.calls["api-gateway"] == ["loans", "members"]
    assert "choose" in fitted.services["api-gateway"]["steps"][-1]


@pytest.mark.parametrize(
    "keys, file, text",
    [
        (
            "build: in",
            "src/main/resources/application.yml",
            "spring.cloud.gateway.routes: [{uri: 'lb://CART-SERVICE'}]",
        ),
        ("image: x", "application.properties", "zuul.routes.a.url=${CART:http://cart:80}"),
        ("build: in", "ocelot.json", '{"Routes": [{"DownstreamHostAndPorts": [{"Host": "cart"}]}]}'),
        (
            "image: krakend, volumes: ['./in:/etc/krakend']",
            "krakend.json",
            '{"host": ["http://host.docker.internal:81"]}',
        ),
        ("image: traefik, volumes: ['./in:/conf']", "dynamic.toml", 'url = "http://cart:80"'),
    ],
)
def test_routes_hide_the_ports_behind_a_gateway(keys: str, file: str, text: str, tmp_path: Path) -> None:
    services = f"in: {{{keys}, ports: [80]}}, cart: {{image: a, ports: ['81:80']}}, admin: {{image: b, ports: [82]}}"
    fitted = project(tmp_path, services, {f"in/{file}": text})
    assert (fitted.entries, fitted.calls) == (["in", "admin"], {"in": ["cart"]})


def test_topics_connect_producers_with_consumers() -> None:
    fitted = Fitted(DATA / "kafka-roles.yml")
    assert fitted.publishers == {"runner": ["desk"], "board": ["engine"]}
    assert "board" not in fitted.calls and not fitted.notes


def test_a_consumer_may_call_its_publisher(tmp_path: Path) -> None:
    services = """mq: {image: rabbitmq}, orders: {image: a, ports: [80], links: [mq]},
        notifier: {image: b, ports: [81], links: [mq], environment: {ORDERS_URL: 'http://orders'}}"""
    fitted = project(tmp_path, services)
    assert fitted.publishers == {"notifier": ["orders"]}
    assert fitted.services["notifier"]["steps"][-1] == {"call": "orders.callback"}


def test_an_outside_cluster_has_the_brokers_of_its_address() -> None:
    assert Fitted(DATA / "outside-store.yml").services["kafka"]["instances"] == 3


def test_eventual_reads_of_dynamodb_take_half_a_unit(tmp_path: Path) -> None:
    fitted = project(tmp_path, "web: {image: a, depends_on: [db]}, db: {image: amazon/dynamodb-local}")
    assert fitted.tree["stores"]["db"]["cassandra"]["partition_capacity"] == {"reads": "6000/s"}


@pytest.mark.parametrize(
    "dockerfile, workers",
    [
        ("CMD gunicorn app:app -w 2 -k asgi", None),
        ("CMD gunicorn tornado_alerts:app -w 2", 2),
        ("CMD puma -w 2", 10),
        ("ENV GUNICORN_CMD_ARGS=--workers=4\nCMD uwsgi --http :80 -w app", 1),
        ("ENV GUNICORN_WORKERS=4 THREADS=8\nCMD gunicorn app", 1),
        ("ARG N=3\nFROM base\nENV WEB_CONCURRENCY=$N\nCMD gunicorn app", 3),
        ("ENV GUNICORN_CMD_ARGS=-w\\ 3\nCMD gunicorn app", 3),
        ("CMD gunicorn app\nRUN <<EOF\nenv WEB_CONCURRENCY=9 make\nEOF", 1),
        ('ENTRYPOINT gunicorn app\nCMD ["-w", "4"]', 1),
        ('CMD ["-w", "4"]\nENTRYPOINT ["gunicorn", "app"]', 4),
        ('CMD ["-w", "4"]\nFROM base\nENTRYPOINT ["gunicorn", "app"]', 1),
        ("ENV N=3\nARG N=9\nENV WEB_CONCURRENCY=$N\nCMD gunicorn app", 3),
        ("ENV N=3\nFROM debian\nENV WEB_CONCURRENCY=${N:-2}\nCMD gunicorn app", 2),
    ],
)
def test_the_workers_of_a_dockerfile(dockerfile: str, workers: int | None, tmp_path: Path) -> None:
    web = project(tmp_path, "web: {build: .}", {"Dockerfile": f"FROM debian AS base\n{dockerfile}"}).services["web"]
    assert web.get("concurrency") == (workers and {"threads": {"workers": workers}})


def test_a_procfile_with_its_add_ons(tmp_path: Path) -> None:
    (tmp_path / "Procfile").write_text((DATA / "Procfile").read_text("utf-8"), "utf-8")
    (tmp_path / "app.json").write_text('{"addons": ["cloudamqp"], "formation": {"web": {"quantity": 2}}}')
    fitted = Fitted(tmp_path)
    assert (fitted.entries, fitted.calls, fitted.publishers) == (["web"], {"web": ["rabbitmq"]}, {"worker": ["web"]})
    assert {name: service["instances"] for name, service in fitted.services.items()} == {"web": 2, "worker": 1}


def test_an_ecs_task_with_its_service(tmp_path: Path) -> None:
    (service := tmp_path / "service.json").write_text('{"taskDefinition": "shop:7", // latest\n"desiredCount": 4}')
    fitted = Fitted(DATA / "ecs.json", service)
    assert (fitted.entries, fitted.calls) == (["proxy"], {"proxy": ["web"], "web": ["redis"]})
    assert (fitted.services["web"]["instances"], fitted.services["web"]["cores"]) == (4, {"limit": 0.5})


def test_a_terraform_state() -> None:
    fitted = Fitted(DATA / "terraform.json")
    assert (fitted.entries, fitted.calls) == (["front"], {"front": ["web"], "web": ["cache", "db", "jobs"]})
    assert (fitted.publishers, fitted.services["web"]["instances"]) == ({"resize": ["web"]}, 3)
    assert fitted.tree["stores"]["db"] == {"postgres": {"replicas": 1, "synchronous": True}}
    assert "hunter2" not in fitted.text and "Not read: aws_kinesis_stream." in fitted.notes


def test_a_terraform_plan_is_linked_through_modules(tmp_path: Path) -> None:
    def module(name: str, kind: str, **values: Any) -> dict[str, Any]:
        return {
            "resources": [{"address": f"module.{name}.{kind}.this", "type": kind, "name": "this", "values": values}]
        }

    function = {"address": "aws_lambda_function.this", "expressions": {"environment": [{"references": ["var.host"]}]}}
    calls = {
        "api": {"expressions": {"host": {"references": ["module.db.host"]}}, "module": {"resources": [function]}},
        "db": {"module": {"outputs": {"host": {"expression": {"references": ["aws_db_instance.this.address"]}}}}},
    }
    modules = [
        module("api", "aws_lambda_function", reserved_concurrent_executions=7),
        module("other", "aws_lambda_function", reserved_concurrent_executions=1),
        module("db", "aws_db_instance", engine="mysql"),
    ]
    plan = {
        "planned_values": {"root_module": {"child_modules": modules}},
        "configuration": {"root_module": {"module_calls": calls}},
    }
    (file := tmp_path / "plan.json").write_text(json.dumps(plan))
    fitted = Fitted(file)
    assert (fitted.calls, fitted.services["api"]["autoscale"]) == ({"api": ["db"]}, {"lambda": {"max": 7}})


def test_the_replies_of_a_saga_end_its_cycle(tmp_path: Path) -> None:
    services = """mq: {image: apache/kafka},
        orders: {image: a, ports: [80], environment: {INPUT_TOPIC: paid, OUTPUT_TOPIC: placed}},
        billing: {image: b, environment: {INPUT_TOPIC: placed, OUTPUT_TOPIC: paid}}"""
    fitted = project(tmp_path, services)
    assert fitted.publishers == {"orders": ["billing"], "billing": ["orders"]}
    assert [name for name, steps in fitted.services["orders"]["endpoints"].items() if "publish" in steps[-1]] == [
        "request"
    ]


def test_a_gateway_without_known_routes_reaches_the_unpublished_services(tmp_path: Path) -> None:
    fitted = project(tmp_path, "gateway: {image: a, ports: [80]}, posts: {image: b, command: npm start}")
    assert fitted.calls == {"gateway": ["posts"]}


def cluster(folder: Path, files: dict[str, str]) -> Path:
    """Write a project with the workloads `entry`, `cart` and `stock`, and return the folder of its manifests."""
    for name in ("entry", "cart", "stock"):
        spec = {"template": {"spec": {"containers": [{"image": f"shop/{name}"}]}}}
        workload = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}
        files = files | {f"deploy/k8s/{name}.yaml": yaml.safe_dump(workload)}
    write_files(folder, files)
    return folder / "deploy/k8s"


ROUTE = "spring.cloud.gateway.routes: [{uri: 'lb://CART'}]"


@pytest.mark.parametrize(
    "files",
    [
        {"services/EntryService/src/main/resources/application.yml": ROUTE},
        {"config-server/src/main/resources/shared/entry.yml": ROUTE},
        {"entry/application.yml": "spring.profiles.active: live", "entry/application-live.yml": ROUTE},
        {"entry/application.yml": ROUTE.replace("CART", "BAG"), "cart/application.yml": "spring.application.name: bag"},
        {
            "entry/application.yml": "spring.cloud.gateway.discovery.locator.enabled: true",
            "cart/application.yml": "spring.application.name: bag",
        },
        {"entry/.env.example": "CART_SERVICE_URL=http://localhost:81"},
        {
            "entry/Dockerfile": "FROM nginx\nCOPY a.conf /etc/nginx/conf.d/",
            "entry/a.conf": "server { location / { proxy_pass http://cart; } }",
        },
    ],
)
def test_a_workload_has_the_routes_of_its_sources(files: dict[str, str], tmp_path: Path) -> None:
    assert Fitted(cluster(tmp_path, files)).calls == {"entry": ["cart"]}


def test_sources_outside_the_allowed_folder_or_the_repository_are_not_read(tmp_path: Path) -> None:
    manifests = cluster(tmp_path, {"entry/application.yml": ROUTE})
    with confined(manifests):
        assert not Fitted(manifests).calls
    (tmp_path / "deploy/.git").mkdir()
    assert not Fitted(manifests).calls


def test_a_gateway_without_known_routes_hides_ports_but_not_user_interfaces(tmp_path: Path) -> None:
    names = ("gateway", "frontend", "eureka-files", "eureka_server", "cloud-config")
    fitted = project(tmp_path, ", ".join(f"{name}: {{image: {name}, ports: [80]}}" for name in names))
    assert (fitted.entries, fitted.calls) == (["gateway", "frontend"], {"gateway": ["eureka-files"]})


def test_an_unpublished_gateway_serves_the_listening_clients_of_a_broker(tmp_path: Path) -> None:
    services = """ui: {image: a, ports: [80], depends_on: [mq]}, gateway: {image: b}, mq: {image: rabbitmq},
        posts: {image: c, expose: [80], depends_on: [mq]}"""
    fitted = project(tmp_path, services)
    assert (fitted.entries, fitted.calls["gateway"], fitted.publishers) == (["ui", "gateway"], ["posts"], {})


@pytest.mark.parametrize("host", ["${HOST}", "localhost", "old-name"])
def test_an_address_without_a_known_host_means_the_only_such_store(host: str, tmp_path: Path) -> None:
    files = {"cart/application.properties": f"spring.datasource.url=jdbc:mysql://{host}:3306/cart"}
    assert project(tmp_path, "cart: {image: a}, ads: {image: b}, sql: {image: mysql}", files).calls == {"cart": ["sql"]}


def test_the_workers_of_a_uwsgi_file(tmp_path: Path) -> None:
    files = {"uwsgi.ini": "[uwsgi]\nprocesses = 3\nthreads = 2"}
    web = project(tmp_path, "web: {image: a, command: uwsgi uwsgi.ini}", files).services["web"]
    assert web["concurrency"] == {"threads": {"workers": 6}}


def test_the_autoscaler_and_queue_settings_of_a_terraform_state(tmp_path: Path) -> None:
    state = json.loads((DATA / "terraform.json").read_text("utf-8"))
    resources = state["values"]["root_module"]["resources"]
    queue = next(resource for resource in resources if resource["type"] == "aws_sqs_queue")
    queue["values"] |= {"visibility_timeout_seconds": 90, "redrive_policy": '{"maxReceiveCount":4}'}
    tracking = {
        "target_value": 60,
        "predefined_metric_specification": [{"predefined_metric_type": "ECSServiceAverageCPUUtilization"}],
    }
    added: dict[str, dict[str, Any]] = {
        "aws_appautoscaling_target": {"min_capacity": 4, "max_capacity": 9},
        "aws_appautoscaling_policy": {"target_tracking_scaling_policy_configuration": [tracking]},
    }
    for kind, values in added.items():
        resources.append(
            {"address": f"{kind}.a", "type": kind, "name": "a", "values": values | {"resource_id": "service/main/web"}}
        )
    (file := tmp_path / "state.json").write_text(json.dumps(state))
    fitted = Fitted(file)
    assert fitted.services["web"]["instances"] == 4
    assert fitted.services["web"]["autoscale"]["kubernetes"] == {
        "min": 4,
        "max": 9,
        "cpu": "60%",
        "behavior": {"scale_down": {"window": "300s"}},
    }
    assert fitted.tree["stores"]["jobs"]["sqs"]["queues"] == {
        "resize": {"visibility_timeout": "90s", "max_receives": 4, "dead_letters": "jobs-dead"},
        "jobs-dead": {},
    }


def test_an_ecs_request_target_is_per_minute(tmp_path: Path) -> None:
    service = {"ResourceId": "service/main/shop"}
    tracking = {
        "TargetValue": 600.0,
        "DisableScaleIn": True,
        "PredefinedMetricSpecification": {"PredefinedMetricType": "ALBRequestCountPerTarget"},
    }
    targets = {"ScalableTargets": [{**service, "MinCapacity": 1, "MaxCapacity": 5}]}
    policies = {"ScalingPolicies": [{**service, "TargetTrackingScalingPolicyConfiguration": tracking}, service]}
    write_files(tmp_path, {"targets.json": json.dumps(targets), "policies.json": json.dumps(policies)})
    fitted = Fitted(DATA / "ecs.json", tmp_path)
    scaler = fitted.services["web"]["autoscale"]["kubernetes"]
    assert (scaler["requests"], scaler["behavior"]) == ("10/s", {"scale_down": {"select_policy": "disabled"}})
    assert any(note.startswith("Not read: the scaling of web") for note in fitted.notes)


def test_own_files_decide_among_shared_addresses(tmp_path: Path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, env_file: all.env}}" for name in ("cart", "stock", "ads", "site"))
    files = {
        "all.env": "CART_URL=http://cart\nSTOCK_URL=http://stock\nADS_URL=http://ads",
        "cart/application.yml": "clients.stock.url: ${STOCK_URL}",
        "site/Dockerfile": "FROM nginx",
        "site/nginx.conf": "server { location / { root /www; } }",
    }
    assert project(tmp_path, services, files).calls == {"cart": ["stock"]}


def test_an_identity_provider_is_not_a_gateways_only_route(tmp_path: Path) -> None:
    services = "gateway: {image: a, ports: [80], depends_on: [keycloak]}, keycloak: {image: b}, cart: {image: c}"
    assert project(tmp_path, services).calls == {"gateway": ["cart", "keycloak"]}


def test_a_backend_that_shared_addresses_omit_does_not_call_them(tmp_path: Path) -> None:
    names = ["ads", "cart", "likes", "stock"]
    services = ", ".join(f"{name}: {{image: {name}, env_file: all.env}}" for name in names)
    services += ", gateway: {image: a, environment: [SPRING_CLOUD_GATEWAY_DISCOVERY_LOCATOR_ENABLED=true]}"
    files = {"all.env": "CART_HOST=cart\nSTOCK_HOST=stock\nADS_HOST=ads\nEUREKA_CLIENT_ENABLED=true"}
    assert project(tmp_path, services, files).calls == {"gateway": names}


def test_an_unreadable_source_file_is_noted(tmp_path: Path) -> None:
    manifests = cluster(tmp_path, {"entry/application.yml": ""})
    (tmp_path / "entry/application.yml").write_bytes(b"\x1f\x8b damaged gzip data")
    assert any("cannot be read" in note for note in Fitted(manifests).notes)


@pytest.mark.parametrize("file", ["src/main/resources/application.properties", ".env"])
def test_files_with_the_same_name_are_not_one_shared_file(file: str, tmp_path: Path) -> None:
    services = ", ".join(f"{name}: {{build: {name}, ports: [80], links: [kafka]}}" for name in ("a", "b", "c"))
    files = {f"{name}/{file}": f"KAFKA_GROUP_ID={name}" for name in ("a", "b")}
    assert project(tmp_path, f"{services}, kafka: {{image: apache/kafka}}", files).publishers.keys() == {"a", "b"}


@pytest.mark.parametrize("names", [["web", "web-sidecar"], ["web", "daprd"], ["vault-api", "fluent-bit"]])
def test_an_ecs_sidecar_gets_no_users(tmp_path: Path, names: list[str]) -> None:
    containers = [{"name": name, "image": name, "portMappings": [{"containerPort": 80}]} for name in names]
    (file := tmp_path / "task.json").write_text(json.dumps({"containerDefinitions": containers}))
    assert list(Fitted(file).services) == names[:1]


def test_nginx_proxy_routes_unset_hosts_and_other_nginx_servers(tmp_path: Path) -> None:
    services = (
        "edge: {image: nginxproxy/nginx-proxy, ports: [80]}, files: {image: nginx, environment: [VIRTUAL_HOST=a.b]}, "
        "web: {image: w, environment: [VIRTUAL_HOST]}, celery-flower-service: {image: w, ports: [5555]}"
    )
    fit = project(tmp_path, services)
    assert fit.calls == {"edge": ["files", "web"]} and set(fit.services) == {"edge", "files", "web"}


def test_an_api_named_vault_is_not_a_sidecar(tmp_path: Path) -> None:
    containers = [{"name": name, "image": "shop"} for name in ("web", "vault-api", "vault-agent")]
    write_files(tmp_path, {"task.json": json.dumps({"containerDefinitions": containers})})
    assert Fitted(tmp_path).services.keys() == {"web", "vault-api"}
