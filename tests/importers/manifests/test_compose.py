"""Compose files as people have them, by the rules of the Compose specification."""

from pathlib import Path

import pytest
import yaml

import sim
from sim.core.errors import DsimError
from sim.importers.manifests.syntax.variables import interpolate
from sim.ui.report.commands.fit import fit_document


def fitted(folder: Path, text: str, **others: str):
    for name, content in {"compose.yaml": text, **others}.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(content, "utf-8")
    return sim.fit(folder)


def tree(folder: Path, text: str, **others: str):
    return yaml.safe_load(fitted(folder, text, **others).text)


def calls(service) -> list[str]:
    steps = service.get("steps") or service["endpoints"]["main"]
    return [step.get("call") or step["publish"] for step in steps if "call" in step or "publish" in step]


@pytest.mark.parametrize(
    "text, expected",
    [
        ("$A ${A}b $$A", "1 1b $A"),
        ("${B:-2} ${B-2} ${E:-2} ${E-2}.", "2 2 2 ."),
        ("${A:+x} ${E:+x} ${E+x} ${B+x}.", "x  x ."),
        ("${B:-${C:-${A}}}z", "1z"),
        ("${A:?needed} 5$", "1 5$"),
    ],
)
def test_variables(text: str, expected: str) -> None:
    assert interpolate(text, {"A": "1", "E": ""}, []) == expected


def test_sizes_of_a_service(tmp_path) -> None:
    text = """
services:
  api:
    image: me/api
    ports: [5000:80]
    stop_grace_period: 1m30s
    deploy: {replicas: "${N:-2}", resources: {limits: {cpus: '0.50', memory: 300M}, reservations: {cpus: 0.25}}}
  old: {image: me/old, scale: 3, cpus: 2, mem_limit: 1g}
"""
    found = fitted(tmp_path, text, **{".env": "N=4 # four\n"})
    api, old = found.scenario.resolve("baseline").services
    assert (len(api.instances), api.stop.grace_s) == (4, 90.0) and "300MiB" in found.text and "1024MiB" in found.text
    assert (api.instances[0].cgroup.limit, api.instances[0].cgroup.request) == (0.5, 0.25)
    assert (len(old.instances), old.instances[0].cgroup.limit) == (3, 2.0)


def test_anchors_extends_includes_and_overrides(tmp_path) -> None:
    text = """
include: [parts/more.txt]
x-common: &common {image: me/app, environment: [CART_ADDR=cart:7070], deploy: {replicas: 2}}
services:
  web: {deploy: {replicas: 5}, <<: *common, links: [stock]}
  cart: {extends: {file: parts/base.txt, service: base}, cpus: 1}
  gone: {image: me/gone}
"""
    others = {
        "parts/base.txt": "services: {base: {image: me/base, scale: 7, cpus: 3}}",
        "parts/more.txt": "services: {stock: {image: me/stock}}",
        "compose.override.yaml": "services:\n  web: {environment: {CART_TIMEOUT_MS: 250}}\n  gone: !reset null",
    }
    services = tree(tmp_path, text, **others)["services"]
    assert list(services) == ["web", "stock", "cart"] and calls(services["web"]) == ["cart", "stock"]
    assert services["web"]["instances"] == 5 and services["web"]["calls"] == {"cart": {"timeout": "250ms"}}
    assert (services["cart"]["instances"], services["cart"]["cores"]) == (7, {"limit": 1.0})


def test_known_images_are_stores_proxies_and_tools(tmp_path) -> None:
    text = """
services:
  door: {image: "nginx:1.27-alpine", ports: ["80:80"], links: [api, jaeger]}
  api:
    build: .
    environment:
      {DATABASE_URL: "postgres://u:p@db/x", DB_POOL_SIZE: 30, CACHE_HOST: hot, AMQP_URL: "amqp://mq", DB_NAME: mailer}
  mailer: {build: ., links: [mq]}
  db: {image: "docker.io/library/postgres:16", command: postgres -c max_connections=250}
  hot: {image: "redis:7", command: redis-server --maxmemory 64mb --maxmemory-policy allkeys-lru}
  mq: {image: "rabbitmq:4-management"}
  jaeger: {image: jaegertracing/all-in-one}
  debug: {image: me/debug, profiles: [debug]}
"""
    found = tree(tmp_path, text)
    assert found["stores"] == {
        "db": {"postgres": {"replicas": 0, "max_connections": 250}},
        "hot": {"redis": {"evict": "allkeys-lru", "memory": "64MiB"}},
        "mq": {"rabbitmq": {"queues": {"mailer": {}}}},
    }
    assert set(found["services"]) == {"door", "api", "mailer"} and found["traffic"]["users"]["to"] == "door"
    assert calls(found["services"]["api"]) == ["db.read", "hot.get", "mq.mailer"]
    assert found["services"]["api"]["calls"]["db"]["transport"]["tcp"]["max_connections"] == 30
    assert found["services"]["door"]["profile"] == "nginx"


@pytest.mark.parametrize(
    "keys, workers",
    [
        ("command: gunicorn -w 3 --threads=4 app:app", 12),
        ("command: [sh, -c, 'gunicorn app:app']", 1),
        ("command: gunicorn app:app, environment: [WEB_CONCURRENCY=5]", 5),
        ("command: gunicorn -w 3 -k uvicorn.workers.UvicornWorker app:app", None),
        ("command: 'bundle exec puma -t 5:16'", 16),
        ("command: celery -A x worker -c 6", 6),
        ("environment: {SERVER_TOMCAT_THREADS_MAX: 50}", 50),
        ("command: python -c 3", None),
    ],
)
def test_threads(tmp_path, keys: str, workers: int | None) -> None:
    api = tree(tmp_path, f"services: {{api: {{image: x, {keys}}}}}")["services"]["api"]
    assert api.get("concurrency") == (workers and {"threads": {"workers": workers}})


@pytest.mark.parametrize(
    "variable, policy",
    [
        ("CART_SERVICE_TIMEOUT=1500", {"timeout": "1.5s"}),
        ("CART_REQUEST_TIMEOUT_SECONDS=300", {"timeout": "5min"}),
        ("HTTP_CLIENT_TIMEOUT=2s", {"timeout": "2s"}),
        ("CART_MAX_RETRIES=3", {"retry": {"attempts": 4}}),
        ("CART_MAX_ATTEMPTS=3", {"retry": {"attempts": 3}}),
        ("CART_IDLE_TIMEOUT=5", None),
        ("SESSION_TIMEOUT=5", None),
    ],
)
def test_policies(tmp_path, variable: str, policy) -> None:
    text = f"services: {{web: {{image: x, links: [cart], environment: [{variable}]}}, cart: {{image: y}}}}"
    assert tree(tmp_path, text)["services"]["web"].get("calls", {}).get("cart") == policy


def test_only_swarm_restarts_a_container_that_fails_a_health_check(tmp_path) -> None:
    text = "services: {api: {image: x, healthcheck: {test: ok, interval: 5s, retries: '${R}'}, deploy: {%s}}}"
    plain = fitted(tmp_path, text % "")
    assert "liveness_probe" not in plain.text and "No value of R is known" in plain.warnings[0]
    api = tree(tmp_path, text % "mode: replicated")["services"]["api"]
    assert api["liveness_probe"] == {"period": "5s", "timeout": "30s", "failures": 3} and "health" in api["endpoints"]


def test_circles_odd_names_and_wide_graphs_run(tmp_path) -> None:
    names = ["9.lives", "default", "no", *(f"s{n}" for n in range(14))]
    lines = [f'  "{name}": {{image: x, links: {names[at + 1 :] or names[:1]}}}' for at, name in enumerate(names)]
    found = fitted(tmp_path, "services:\n" + "\n".join(lines))
    assert "cycle" in found.notes[0] and len(found.services) == len(names)
    assert sim.explain(found.scenario).sources[0].latency_s < 0.02


def test_secrets_stay_in_their_files(tmp_path) -> None:
    text = """
services:
  api:
    image: x
    command: serve --token hunter2
    env_file: api.env
    environment: {DB_URL: "mysql://root:hunter2@db/x", PASSWORD_TIMEOUT: 4242, DB_RETRIES: hunter2}
  db: {image: postgres, environment: [POSTGRES_PASSWORD=hunter2]}
"""
    found = fitted(tmp_path, text, **{"api.env": "KEY='hunter2'"})
    assert "hunter2" not in (everything := found.text + repr(fit_document(found, "x"))) and "4242" not in everything
    for wrong in ("{api: {image: x, scale: hunter2}}", "{api: {image: x, command: 'hunter2}}"):
        with pytest.raises(DsimError, match=r"compose\.yaml:\d") as caught:
            fitted(tmp_path, f"services: {wrong}")
        assert "hunter2" not in str(caught.value)


def test_what_a_scenario_cannot_have_is_left_out_with_the_reason(tmp_path) -> None:
    found = fitted(tmp_path, "services: {api: {image: x, cpus: 1, deploy: {resources: {reservations: {cpus: 2}}}}}")
    assert "cores" not in found.text and found.warnings[0].startswith("Left out: cores of api (")


@pytest.mark.parametrize(
    "text, told",
    [
        ("services: {a: {extends: b}, b: {extends: a}}", "in a cycle"),
        ("services:\n\ta: {image: x}", "not tabs"),
        ("services: {jaeger: {image: jaegertracing/all-in-one}}", "only tools"),
        ("services: {a: {cpu: 1ms}}\ntraffic: {}", "is a scenario already"),
        ("kind: Deployment\nspec:\n  replicas: {{ .Values.n }}\n", "helm template"),
        ("", "is empty"),
    ],
)
def test_a_file_without_a_system_gives_a_clear_error(tmp_path, text: str, told: str) -> None:
    with pytest.raises(DsimError, match=told):
        fitted(tmp_path, text)


def test_names_tell_roles_where_images_do_not(tmp_path) -> None:
    text = """
services:
  nginx: {build: proxy, ports: [80], links: [shop-mysql, cart]}
  shop-mysql: {build: shop, links: [db, sql], depends_on: [db]}
  cart: {build: cart, cpu_quota: 25000, cpu_period: 50000}
  cart-redis: {image: redis}
  db: {image: "${IMAGE}"}
  sql: {image: "registry:5000/mssql/server:2022"}
"""
    services = tree(tmp_path, text)["services"]
    assert "choose" in services["nginx"]["steps"][1] and calls(services["shop-mysql"]) == ["db", "sql"]
    assert "io" in services["db"]["steps"][0] and "io" in services["sql"]["steps"][0]
    assert calls(services["cart"]) == ["cart-redis.get"] and services["cart"]["cores"] == {"limit": 0.5}


@pytest.mark.parametrize("count", [1, 2])
def test_numbered_brokers_are_one_cluster_and_nobody_calls_a_consumer(tmp_path, count: int) -> None:
    brokers = [f"kafka-{number}" for number in range(count)]
    variables = {"BROKERS": ",".join(f"{broker}:9092" for broker in brokers)}
    services = {broker: {"image": "apache/kafka"} for broker in brokers}
    services["web"] = {"image": "a", "ports": [80], "environment": variables, "depends_on": ["mail-consumer"]}
    services["mail-consumer"] = {"image": "a", "depends_on": brokers[-1:]}
    found = tree(tmp_path, yaml.safe_dump({"services": services}))
    assert found["stores"]["kafka-0"]["kafka"]["brokers"] == count and len(found["services"]) == 2
    assert calls(found["services"]["web"]) == ["kafka-0.mail-consumer"]


def test_a_pool_belongs_to_the_database_with_its_prefix_and_a_missing_file_is_reported(tmp_path) -> None:
    text = """
services:
  web: {image: a, env_file: .env.live, environment: {LOG_HOST: logs, DATABASE_URL: "mysql://main", DATABASE_POOL: 7}}
  logs: {image: mongo}
  main: {image: mysql}
"""
    found = fitted(tmp_path, text)
    assert list(yaml.safe_load(found.text)["services"]["web"]["calls"]) == ["main"]
    assert "env_file .env.live is not there" in found.notes[0]
