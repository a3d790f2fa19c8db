"""The configuration of nginx gives a proxy's calls, with their balancing, timeouts and retries."""

import textwrap
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.core.errors import DsimError
from sim.importers.fitting.description import FitOptions, describe_metrics
from sim.importers.fitting.inputs.sources import read_sources
from sim.model.steps.step import calls_in

MOUNT = 'volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]'
COMPOSE = """
services:
  proxy: {{image: nginx, ports: ["80:80"], depends_on: [web, admin], {mount}}}
  web: {{image: shop/web, scale: {replicas}}}
  admin: {{image: shop/admin}}
"""
CONFIGURATION = """
http {{
  proxy_read_timeout 5s;
  # upstream app {{ server admin:80; }}
  upstream app {{ {upstream} }}
  server {{ location / {{ add_header X-Key "hunter2; # }}"; proxy_pass http://app; {location} }} }}
}}
"""


def write(
    folder: Path, upstream: str = "server web:80;", location: str = "", replicas: int = 1, mount: str = MOUNT
) -> Path:
    (folder / "compose.yaml").write_text(COMPOSE.format(replicas=replicas, mount=mount))
    (folder / "nginx.conf").write_text(CONFIGURATION.format(upstream=upstream, location=location))
    return folder


def policy(*places: Path) -> dict[str, Any]:
    (link,) = read_sources(places).known[0].links
    assert (link.caller, link.callee) == ("proxy", "web")
    return {key: fact.value for key, fact in link.keys.items()}


def simulated_policy(place: Path) -> Any:
    """Return the proxy's call policy in the fitted scenario, with the defaults of its profile."""
    fitted = sim.load_text(sim.fit(place).text, "fitted.yaml")
    proxy = fitted.models[fitted.baseline].services[0]
    return next(calls_in(proxy.steps)).policy


@pytest.mark.parametrize(
    "upstream, location, replicas, expected",
    [
        ("server web:80;", "", 1, None),
        ("server web:80;", "proxy_next_upstream_tries 2;", 1, None),
        ("server web:80;", "", 3, (3, "once", ["refused", "reset", "timeout"])),
        ("server web:80;", "proxy_next_upstream off;", 3, None),
        ("server web:80;", "proxy_next_upstream_tries 1;", 3, None),
        ("server web;", "proxy_next_upstream http_500; proxy_next_upstream_tries 2;", 3, (2, "once", ["error"])),
        ("server web:80; server web:80;", "proxy_next_upstream timeout;", 1, (2, "any", ["timeout"])),
    ],
)
def test_nginx_tries_each_address_once(
    upstream: str, location: str, replicas: int, expected: Any, tmp_path: Path
) -> None:
    retry = simulated_policy(write(tmp_path, upstream, location, replicas)).retry
    attempts = 1 if retry is None else min(retry.attempts, replicas if retry.server == "once" else retry.attempts)
    assert ((attempts, retry.server, sorted(retry.on)) if attempts > 1 else None) == expected


def test_the_innermost_timeout_and_the_balancing_method_reach_a_valid_scenario(tmp_path: Path) -> None:
    assert policy(write(tmp_path)) == {"read_timeout": "5s"}
    assert simulated_policy(tmp_path).balance.policy == "nginx_round_robin"
    write(tmp_path, "least_conn; server web:80 max_fails=0; keepalive 8;", "proxy_read_timeout 2;", replicas=2)
    found = policy(tmp_path)
    assert (found["balance"], found["read_timeout"]) == ({"nginx_least_conn": {"max_fails": 0}}, "2s")
    fitted = sim.fit(tmp_path)
    assert "nginx_least_conn" in fitted.text and "profile: nginx" in fitted.text and "hunter2" not in fitted.text
    assert any("keepalive at" in note for note in fitted.notes)


@pytest.mark.parametrize(
    "mount",
    [
        MOUNT,
        "volumes: [{type: bind, source: nginx.conf, target: /etc/nginx/conf.d/default.conf}]",
        'volumes: [".:/etc/nginx/conf.d"]',
        "build: .",
    ],
)
def test_the_configuration_is_found_however_it_is_mounted_or_named(mount: str, tmp_path: Path) -> None:
    write(tmp_path, mount=mount)
    assert policy(tmp_path) == policy(tmp_path / "compose.yaml", tmp_path / "nginx.conf")
    (other := tmp_path / "other.txt").write_text(
        "server { proxy_read_timeout 1s; location / { proxy_pass http://web; } }"
    )
    assert policy(tmp_path / "compose.yaml", other)["read_timeout"] == "1s"


def test_a_missing_or_broken_configuration_is_reported(tmp_path: Path) -> None:
    write(tmp_path, location="proxy_read_timeout hunter2")
    (note,) = read_sources([tmp_path]).known[0].notes
    assert "nginx.conf:6: is not a valid nginx configuration (a ; is missing" in note and "hunter2" not in note
    with pytest.raises(DsimError, match=r"passes requests to no server.*a ; is missing"):
        read_sources([tmp_path / "nginx.conf"])
    (tmp_path / "nginx.conf").unlink()
    assert "mounts nginx.conf, which is not there" in read_sources([tmp_path]).known[0].notes[0]


def test_a_config_map_is_read_to_its_end(tmp_path: Path) -> None:
    text = "# padding\n" * 2000 + CONFIGURATION.format(upstream="server web:80;", location="")
    workload = (
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: {0}}}\nspec: {{replicas: 3, template: {{spec: {1}}}}}"
    )
    pod = "{volumes: [{name: v, configMap: {name: routes}}], containers: [{image: nginx, volumeMounts: [{name: v}]}]}"
    config = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: routes}\ndata:\n  nginx.conf: |\n"
    documents = workload.format("proxy", pod), workload.format("web", "{containers: [{image: shop/web}]}")
    (file := tmp_path / "app.yaml").write_text("\n---\n".join([*documents, config + textwrap.indent(text, "    ")]))
    assert policy(file) == {"read_timeout": "5s", "retry": "none"}  # a Service has one address


CACHE = "proxy_cache pages; proxy_cache_valid 404 5s; proxy_cache_valid 200 302 1m; proxy_cache_valid any 1h;"


@pytest.mark.parametrize(
    "location, expected",
    [
        (CACHE, {"ttl": "1min"}),
        (
            f"{CACHE} proxy_cache_lock on; proxy_cache_lock_timeout 2s;",
            {"ttl": "1min", "single_flight": "nginx", "lock_timeout": "2s"},
        ),
        (
            f"{CACHE} proxy_cache_use_stale updating http_503; proxy_cache_background_update on;",
            {"ttl": "1min", "stale_while_revalidate": "10min", "stale_if_error": "10min"},
        ),
        ("proxy_cache pages; proxy_cache_valid 404 5s;", None),
        ("proxy_cache off; proxy_cache_valid 5s;", None),
        ("proxy_cache_valid 5s;", None),
    ],
)
def test_cache_directives_become_the_keys_of_a_shared_cache(location: str, expected: Any, tmp_path: Path) -> None:
    (link,) = read_sources([write(tmp_path, location=location)]).known[0].links
    assert (link.cache and link.cache.value) == expected


@pytest.mark.parametrize("is_measured", [False, True])
def test_a_cache_is_added_with_unknown_keys_unless_the_system_was_measured(is_measured: bool, tmp_path: Path) -> None:
    known = read_sources([write(tmp_path, location=CACHE)]).known
    found = describe_metrics(known, FitOptions("x", has_load_tests=is_measured))
    text = found.write("x.yaml").text
    assert ("in: proxy-cache, ttl: 1min" in text, "traffic.users.key" in text) == (not is_measured, not is_measured)
    assert ("write cache: {shared: {in: zone, ttl: 1min}}" in " ".join(found.notes)) == is_measured
