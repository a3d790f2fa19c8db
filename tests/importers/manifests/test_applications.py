"""Ordinary applications: where users enter, who consumes a queue, and which stores they use."""

from pathlib import Path
from typing import Any

import pytest
import yaml

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.inputs.joining import join_sources
from sim.importers.fitting.inputs.sources import read_sources
from sim.ui.report.commands.fit import entry_sentences, fit_document, services_grid
from tests.importers.manifests.clusters import deployment, service, thing
from tests.importers.manifests.test_compose import calls, fitted, tree

WEB = "web: {image: app, ports: [80], environment: &env {REDIS_URL: 'redis://kv', DB_HOST: db}}"
STORES = "kv: {image: redis}, db: {image: postgres}"


def graph_of(folder: Path, *content: Any) -> CallGraph:
    """Return the call graph of Compose services, given as text, or of Kubernetes objects."""
    is_compose = isinstance(content[0], str)
    text = f"services: {{{', '.join(content)}}}" if is_compose else yaml.safe_dump_all(content)
    (folder / "app.yaml").write_text(text, "utf-8")
    return CallGraph(join_sources(read_sources([folder / "app.yaml"]).known, (), {}))


def callees(graph: CallGraph, name: str) -> set[str]:
    return {link.callee for link in graph.calls[name]}


def test_users_enter_at_published_ports_and_nowhere_else(tmp_path) -> None:
    graph = graph_of(
        tmp_path,
        "portal: {image: a, ports: [80], environment: {API_URL: 'http://api'}, depends_on: [stock]}",
        "api: {image: b, ports: ['127.0.0.1:81:80']}, stock: {image: c}, db: {image: mysql, ports: [3306]}",
        "sandbox: {image: d, environment: {CONTROL_URI: 'http://portal'}}, pool: {image: pgbouncer, ports: [6432]}",
    )
    assert graph.entries == ["portal"] and callees(graph, "portal") == {"api"}
    assert {"stock", "sandbox"} <= set(graph.idle)


def test_without_published_ports_the_entry_point_is_a_guess(tmp_path) -> None:
    graph = graph_of(tmp_path, "frontend: {image: a}, ledger: {image: b}, mail-worker: {image: a}")
    assert [(entry.name, entry.is_guess) for entry in graph.entry_points] == [("frontend", True)]


@pytest.mark.parametrize(
    "route",
    ["labels: [traefik.http.routers.a.rule=x]", "labels: {caddy.reverse_proxy: x}", "environment: [VIRTUAL_HOST=a.b]"],
)
def test_a_route_of_a_proxy_outside_the_files_is_an_entry_point(tmp_path, route: str) -> None:
    others = "b: {image: y, environment: [VIRTUAL_HOST]}, c: {image: z, labels: {traefik.enable: 'False'}}"
    assert graph_of(tmp_path, f"a: {{image: x, {route}}}", others).entries == ["a"]


@pytest.mark.parametrize(
    "keys, jobs, store",
    [
        ("command: bundle exec sidekiq -c 8", 8, "kv"),  # Sidekiq 8.1.7
        ("command: bundle exec sidekiq", 5, "kv"),
        ("command: celery -A x worker -c 3 & celery -A x worker --autoscale=9,2 & celery flower", 12, "kv"),  # 5.6.2
        ("command: celery -A x worker -P solo -c 3, ports: [5555]", 1, "kv"),
        ("command: python manage.py rqworker, depends_on: [web]", 1, "kv"),  # RQ 2.10
        ("command: dramatiq tasks -p 2", 16, "kv"),  # Dramatiq 2.2.0
        ("command: php artisan queue:work", 1, "kv"),  # Laravel 13.26
        ("command: bundle exec good_job start", 5, "db"),  # GoodJob 4.19.2
        ("command: bin/jobs", 3, "db"),  # Solid Queue, commit 03ad13ba
        ("command: node dist/mailWorker.js --concurrency 7", 7, "kv"),
        ('command: [sh, -c, "echo start\\n# gunicorn\\ncelery worker \\\\\\n -P gevent -c 50"]', 50, "kv"),
        ('command: "celery -A x\\n  worker -c 2"', 2, "kv"),
        ("command: ./run worker", None, "kv"),
    ],
)
def test_a_worker_consumes_with_its_concurrency(tmp_path, keys: str, jobs: int | None, store: str) -> None:
    graph = graph_of(tmp_path, WEB, STORES, f"other: {{image: app, environment: *env, {keys}}}")
    (queue,), concurrency = graph.queues, graph.consumers["other"].concurrency
    assert (graph.entries, queue.store, queue.publishers, queue.consumers) == (["web"], store, ["web"], ["other"])
    assert (concurrency and concurrency.value) == jobs and callees(graph, "other") == {"db", "kv"} - ({store} - {"db"})


def test_jobs_in_a_cache_wait_in_a_stand_in_broker(tmp_path) -> None:
    workers = [f"{name}: {{image: app, command: celery worker -c 2, environment: *env}}" for name in "ab"]
    beat = "clock: {image: app, command: celery beat, environment: *env}"
    found = fitted(tmp_path, f"services: {{{WEB}, {STORES}, {', '.join(workers)}, {beat}}}", **{".env": ""})
    services = yaml.safe_load(found.text)["services"]
    assert list(services) == ["web", "a", "b"] and calls(services["web"]) == ["kv.get", "db.read", "kv-queue.a"]
    assert services["a"]["consume"] == services["b"]["consume"] == {"kv-queue.a": {}}
    (source,) = (question.write for question in found.assumptions if "clock" in question.question)
    assert len(found.changed({"traffic": yaml.safe_load(source)}).resolve("baseline").sources) >= 1


@pytest.mark.parametrize(
    "other",
    [
        "task-api: {image: b, ports: [81], environment: *env}",
        "jobs: {image: b, expose: [81], environment: *env}",
        "worker: {image: b, command: gunicorn app --worker-class gevent, environment: *env}",
        "api: {image: b, command: ./serve --queue worker, environment: *env}",
    ],
)
def test_a_server_with_a_misleading_name_is_no_worker(tmp_path, other: str) -> None:
    assert not graph_of(tmp_path, WEB, STORES, other).queues


def test_workers_alone_get_their_jobs_from_outside(tmp_path) -> None:
    found = tree(tmp_path, "services: {jobs: {image: a, command: rq worker, links: [kv]}, kv: {image: redis}}")
    assert found["traffic"]["users"]["to"] == "kv-queue.jobs"


def test_a_worker_does_not_call_the_service_that_publishes_its_jobs(tmp_path) -> None:
    worker = "worker: {image: app, command: rq worker, environment: {REDIS_URL: 'redis://kv', API_URL: 'http://web'}}"
    graph = graph_of(tmp_path, WEB, STORES, worker)
    assert callees(graph, "worker") == {"db"} and not graph.known.notes


@pytest.mark.parametrize(
    "other",
    [
        "nightly-backup: {image: app, environment: *env}",
        "timer: {image: app, entrypoint: /cron.sh, environment: *env}",
        "tenant: {image: app, deploy: {restart_policy: {condition: none}}, environment: *env}",
        "prepare: {image: app, command: python manage.py migrate, environment: *env}",
        "db-backup: {image: postgres, command: dump, environment: *env}",
        "stats: {image: app, command: prometheus_exporter, ports: [9394]}",
        "view: {image: app, command: celery -A x flower, ports: [5555]}",
        "dns: {image: coredns/coredns, ports: [53]}",
    ],
)
def test_chores_and_tools_are_left_out(tmp_path, other: str) -> None:
    assert set(graph_of(tmp_path, WEB, STORES, other).order) == {"web", "kv", "db"}


@pytest.mark.parametrize(
    "variables, stores",
    [
        ({"DB_HOST": "a.rds.example.com", "DB_PORT": "5432", "REDIS_HOST": "b.example.com"}, {"postgres", "redis"}),
        ({"SPRING_DATASOURCE_URL": "jdbc:mysql://u:p@a.example.com/x"}, {"mysql"}),
        ({"DB_HOST": "a.example.com", "DB_CONNECTION": "mariadb", "PGHOST": "b.example.com"}, {"mysql", "postgres"}),
        ({"DATABASE_URL": "${SECRET}"}, {"database"}),
        ({"MONGO_URI": None}, {"mongo"}),
        ({"DATABASE_URL": "sqlite:///x.db", "REDIS_URL": "", "MEMCACHED_HOST": "127.0.0.1"}, set()),
        ({"PAY_URL": "https://pay.example.com", "TEST_DB_HOST": "a.example.com"}, set()),
    ],
)
def test_stores_outside_the_files(tmp_path, variables: dict[str, Any], stores: set[str]) -> None:
    web = yaml.safe_dump({"image": "app", "environment": variables}, default_flow_style=True)
    assert callees(graph_of(tmp_path, f"web: {web}"), "web") == stores


def test_a_managed_database_gets_the_pool_of_its_callers_and_keeps_its_host_secret(tmp_path) -> None:
    web = "web: {image: a, environment: {DATABASE_URL: 'postgres://ann:hunter2@hunter3.example.com/x', DB_POOL: 30}}"
    found = fitted(tmp_path, f"services: {{{web}}}")
    assert yaml.safe_load(found.text)["services"]["web"]["calls"]["postgres"]["transport"]["tcp"]["max_idle"] == 30
    assert "hunter" not in found.text + repr(fit_document(found, "x"))


def test_a_custom_image_is_a_store_if_a_database_url_leads_to_it(tmp_path) -> None:
    graph = graph_of(tmp_path, "web: {image: a, environment: {X: 'postgresql://ledger/x'}}, ledger: {image: b}")
    assert graph.parts["ledger"].store.value == {"postgres": {"replicas": 0}}


def test_the_keys_of_a_secret_name_the_database(tmp_path) -> None:
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "data": {"POSTGRES_HOST": "eA=="}}
    web = deployment("web", main={"envFrom": [{"secretRef": {"name": "s"}}]})
    graph = graph_of(tmp_path, secret, web, deployment("x"), deployment("y", main={"image": "postgres"}))
    assert callees(graph, "web") == {"y"}


def test_a_named_target_port_selects_only_pods_with_that_port(tmp_path) -> None:
    pods = [deployment(name, labels={"app": "a"}, main={"ports": [{"name": name}]}) for name in ("http", "scan")]
    exposed = service("a", type="LoadBalancer", ports=[{"port": 80, "targetPort": "http"}])
    assert graph_of(tmp_path, *pods, exposed).entries == ["http"]


def test_a_primary_and_its_replicas_are_one_store_without_their_headless_service(tmp_path) -> None:
    servers = [
        deployment(name, labels={"app": "kv"}, main={"image": "redis"}, env={"REDIS_REPLICATION_MODE": mode})
        for name, mode in (("kv-a", "master"), ("kv-b", "slave"))
    ]
    graph = graph_of(tmp_path, deployment("web", env={"REDIS_HOST": "kv"}), *servers, service("kv", clusterIP="None"))
    assert graph.order == ["web", "kv-a"] and graph.parts["kv-a"].store.value == {"redis": {"replicas": 1}}


@pytest.mark.parametrize(
    "kind, key", [("redis", "listLength"), ("redis-streams", "streamLength"), ("redis-streams", "lagCount")]
)
def test_keda_scales_a_worker_by_its_queue_in_a_cache(tmp_path, kind, key) -> None:
    pods = [deployment(name, env={"REDIS_HOST": "a.example.com"}) for name in ("web", "mailer")]
    trigger = {"type": kind, "metadata": {key: "7"}}
    scaler = thing("ScaledObject", "x", scaleTargetRef={"name": "mailer"}, triggers=[trigger])
    mailer = tree(tmp_path, yaml.safe_dump_all([*pods, scaler]))["services"]["mailer"]
    assert mailer["autoscale"]["keda"]["queue"] == 7 and list(mailer["consume"]) == ["redis-queue.mailer"]


def test_cluster_add_ons_get_no_users(tmp_path) -> None:
    route = thing("IngressRoute", "r", routes=[{"services": [{"name": "shop"}]}])
    add_ons = [deployment("edge", main={"image": "traefik:3"}), service("edge", type="LoadBalancer")]
    graph = graph_of(tmp_path, deployment("shop"), service("shop"), route, *add_ons)
    assert graph.order == graph.entries == ["shop"]


def test_addresses_at_the_end_of_a_long_configuration_are_found(tmp_path) -> None:
    text = "route: /a/b/c\n" * 3000 + "url: http://blobs:80/\n"
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"kong.yml": text}}
    volumes = {"volumes": [{"name": "v", "configMap": {"name": "c"}}]}
    gate = deployment("gate", main={"volumeMounts": [{"name": "v"}]}, pod=volumes)
    assert callees(graph_of(tmp_path, settings, gate, deployment("blobs")), "gate") == {"blobs"}


SHOP = f"services: {{{WEB}, {STORES}, stock: {{image: b}}, mailer: {{image: c}}, admin: {{image: d, ports: [81]}}}}"
CORRECTIONS = """
corrections:
  entries: [web]
  calls: {web: [stock]}
  no_calls: {web: db}
  workers: {mailer: kv}
  ignore: [admin]
"""


def test_guesses_are_marked_and_open_questions_have_a_flag(tmp_path) -> None:
    found = fitted(tmp_path, SHOP)
    assert entry_sentences(found)[0].startswith("Users enter at web (") and "kv?, db?" in repr(services_grid(found, 9))
    assert (found.assumptions[0].question, found.assumptions[0].flag) == (
        "Who calls stock and mailer?",
        "--call web=stock",
    )


def test_corrections_from_a_file_or_from_arguments(tmp_path) -> None:
    (tmp_path / "compose.yaml").write_text(SHOP)
    given = sim.fit(tmp_path, corrections=yaml.safe_load(CORRECTIONS)["corrections"])
    for found in (given, fitted(tmp_path, SHOP, **{"fixes.yaml": CORRECTIONS})):
        services = yaml.safe_load(found.text)["services"]
        assert list(services) == ["web", "stock", "mailer"] and [entry.name for entry in found.entry_points] == ["web"]
        assert calls(services["web"]) == ["kv.get", "stock", "kv-queue.mailer"]
        assert found.services[0].guessed_calls == ("kv", "kv-queue")


@pytest.mark.parametrize(
    "text, message",
    [
        ("{entries: [wbe]}", r"fixes\.yaml:1: got the unknown service wbe.*web"),
        ("{entry: [web]}", "unknown key entry"),
        ("{calls: [web]}", "calls must be a mapping"),
        ("{calls: {db: web}}", "not a store"),
        ("{workers: {mailer: stock}}", "must be a database, cache or broker"),
        ("[web]", "must be a mapping"),
    ],
)
def test_a_wrong_correction_is_refused_with_its_line(tmp_path, text: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        fitted(tmp_path, SHOP, **{"fixes.yaml": f"corrections: {text}"})
