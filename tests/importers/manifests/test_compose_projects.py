"""The files around a Compose file: includes, overrides, Dockerfiles and the configuration of servers."""

from pathlib import Path

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.known import SystemFacts
from tests.importers.manifests.test_compose import fitted


def facts(folder: Path, files: dict[str, str], *named: str) -> SystemFacts:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
    return read_sources([folder / name for name in named or [""]]).known[0]


def test_an_included_file_has_its_own_env_file_below_that_of_the_project(tmp_path) -> None:
    """compose-go 2.13.0, loader/include.go."""
    files = {
        "compose.yaml": "include: [cart/compose.yaml]\nservices: {web: {image: a, scale: '${N:-1}'}}",
        "cart/compose.yaml": "services: {cart: {image: b, scale: '${N}', cpus: '${CPUS}'}}",
        "cart/.env": "N=6\nCPUS=2",
        ".env": "CPUS=3",
    }
    web, cart = (facts(tmp_path, files).parts[name].keys for name in ("web", "cart"))
    assert (web["instances"].value, cart["instances"].value, cart["cores"].value) == (1, 6, {"limit": 3.0})
    assert not read_sources([tmp_path]).notes


def test_profiles_of_an_override_are_added_and_an_unnamed_override_is_reported(tmp_path) -> None:
    """compose-go 2.13.0, override/merge.go and cli/options.go."""
    files = {
        "compose.yaml": "services: {web: {image: a}, cart: {image: b, profiles: [shop]}}",
        "compose.override.yaml": "services: {cart: {image: b, profiles: [debug]}}",
        ".env": "COMPOSE_PROFILES=shop",
    }
    assert facts(tmp_path, files).parts["cart"].role == "service"
    assert "compose.override.yaml was not read" in facts(tmp_path, {}, "compose.yaml").notes[0]


def test_all_services_run_if_each_needs_a_profile_and_none_is_active(tmp_path) -> None:
    known = facts(tmp_path, {"compose.yaml": "services: {web: {image: a, profiles: [web]}}"})
    assert known.parts["web"].role == "service" and "COMPOSE_PROFILES" in known.warnings[0]


def test_zero_is_not_the_default_in_swarm(tmp_path) -> None:
    """SwarmKit 2.1.2, manager/orchestrator/update/updater.go."""
    text = """
services:
  web: {image: a, stop_grace_period: 0s, deploy: {replicas: 6, update_config: {parallelism: 0}}}
  api: {image: b, deploy: {replicas: 6, update_config: {parallelism: 2, delay: 30s}}}
"""
    found = fitted(tmp_path, text)
    assert not found.warnings and "grace: 0s" in found.text and "unavailable: 100%" in found.text
    assert "unavailable: 2, min_ready: 30s" in found.text


@pytest.mark.parametrize("policy", ["volatile-lfu", "volatile-ttl"])
def test_the_eviction_policy_in_a_mounted_file(tmp_path, policy: str) -> None:
    """Redis 7.4.0, `maxmemory_policy_enum` in src/config.c."""
    files = {
        "compose.yaml": "services: {kv: {image: redis, volumes: ['./kv.conf:/etc/redis.conf']}}",
        "kv.conf": f"# maxmemory-policy noeviction\nmaxmemory-policy {policy}",
    }
    store = facts(tmp_path, files).parts["kv"]
    assert store.store.value == {"redis": {"evict": policy}}


def test_keys_that_are_neither_read_nor_irrelevant_are_named(tmp_path) -> None:
    """compose-go 2.13.0, schema/compose-spec.json."""
    text = """
services:
  edge: {image: traefik, cpu_shares: 512, user: me, x-note: a, deploy: {update_config: {monitor: 5s}}}
  web: {image: a, replicsa: 3, labels: [traefik.http.middlewares.m.retry.attempts=3]}
  grafana: {image: grafana, ulimits: {nofile: 9}}
"""
    (note,) = facts(tmp_path, {"compose.yaml": text}).notes
    assert all(key in note for key in ("cpu_shares at", "deploy.update_config.monitor", "replicsa", "Traefik's retry"))
    assert not any(key in note for key in ("user", "x-note", "ulimits"))


DOCKERFILE = """
ARG BASE=python:3.12
FROM ${BASE} AS base
ENV WORKERS=3
FROM base AS jobs
CMD ["celery", "worker", "-c", "6"]
FROM base
# CMD nothing
CMD gunicorn app \\
    -w ${WORKERS:-2}
"""


@pytest.mark.parametrize(
    "keys, workers",
    [
        ("build: .", 3),
        ("build: ., environment: [WORKERS=5]", 5),
        ("build: {context: ., target: jobs}", 6),
        ("build: ., command: gunicorn app -w 7", 7),
        ("build: ., entrypoint: ./run", None),
        ("image: shared", 3),
    ],
)
def test_the_command_of_a_dockerfile(tmp_path, keys: str, workers: int | None) -> None:
    text = f"services: {{api: {{{keys}}}, other: {{image: shared, build: .}}}}"
    concurrency = facts(tmp_path, {"compose.yaml": text, "Dockerfile": DOCKERFILE}).parts["api"].keys.get("concurrency")
    assert (concurrency and concurrency.value["threads"]["workers"]) == workers


@pytest.mark.parametrize(
    "options, text, expected",
    [
        ("", "workers = 4\nthreads = 2", (4, 2, False)),
        ("-w 9", "workers = 4", (9, 1, False)),
        ("", "threads = 2", (3, 2, False)),
        ("", "import os\nn = os.getenv('N', '5')\nworkers = int(n)\nworker_class = 'gevent'", (5, None, True)),
        ("", "workers = cpu_count() * 2 + 1", (None, 1, False)),
        ("", "workers = (", (None, None, False)),
    ],
)
def test_the_configuration_file_of_gunicorn(tmp_path, options: str, text: str, expected: tuple) -> None:
    """gunicorn 26.1, gunicorn/app/base.py: options override the file, which overrides WEB_CONCURRENCY."""
    compose = f"services: {{api: {{build: ., command: gunicorn {options} app, environment: [WEB_CONCURRENCY=3]}}}}"
    server = facts(tmp_path, {"compose.yaml": compose, "gunicorn.conf.py": text}).parts["api"].server
    assert (*(fact and fact.value for fact in (server.processes, server.threads)), server.is_event_loop) == expected


def test_the_configuration_file_of_sidekiq(tmp_path) -> None:
    """Sidekiq 8.1.7, lib/sidekiq/cli.rb: the file overrides RAILS_MAX_THREADS."""
    files = {
        "compose.yaml": "services: {jobs: {build: ., command: sidekiq, environment: [RAILS_MAX_THREADS=3]}}",
        "config/sidekiq.yml": ":concurrency: 2\nproduction:\n  :concurrency: <%= ENV.fetch('JOBS', 12) %>\n",
    }
    assert facts(tmp_path, files).parts["jobs"].consumer.concurrency.value == 12


def test_nginx_includes_apply_where_they_stand(tmp_path) -> None:
    """nginx 1.31.5, `ngx_conf_include` in src/core/ngx_conf_file.c."""
    files = {
        "compose.yaml": "services: {edge: {build: proxy}, a: {image: x}, b: {image: y}}",
        "proxy/Dockerfile": "FROM nginx:1.27\nCOPY etc/ /etc/nginx/",
        "proxy/etc/nginx.conf": "http { include mime.types; include conf.d/*.conf; include gone.conf; }",
        "proxy/etc/conf.d/site.conf": "server { location /a { include slow.inc; proxy_pass http://a; }\n"
        "location /b { proxy_pass http://b; } include nginx.conf; }",
        "proxy/etc/slow.inc": "proxy_read_timeout 8s;",
    }
    known = facts(tmp_path, files)
    assert {link.callee: [fact.value for fact in link.keys.values()] for link in known.links} == {"a": ["8s"], "b": []}
    assert "include at" in known.notes[0]
