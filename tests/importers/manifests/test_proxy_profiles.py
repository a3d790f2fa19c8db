"""Imported proxies and servers get their profiles, and a proxy's configuration can be read without a manifest."""

import pytest

import sim
from sim.core.errors import DsimError
from sim.model.steps.step import calls_in

NGINX = """events {{}}
http {{
  upstream app {{ {servers} {upstream} }}
  server {{ listen 80; location / {{ proxy_pass http://app; {location} }} }}
}}
"""
HAPROXY = """defaults
  mode http
  timeout connect 5000
  timeout server 50000
frontend main
  bind :80
  default_backend app
backend app
  {lines}
  server s1 web:8000 check
  server s2 web2:8000 check
  server s3 web3:8000 check
"""
COMPOSE = """services:
  proxy: {{image: {image}, ports: ["80:80"], volumes: ["./{file}:/etc/{image}/{file}"]}}
  web: {{image: example/web}}
  web2: {{image: example/web}}
  web3: {{image: example/web}}
"""
SERVERS = "server web:8000; server web2:8000; server web3:8000;"
FREEZE = {"failures": {"freeze": {"pause": "web-1", "at": "10s", "for": "25s"}}, "traffic.users.timeout": "1s"}
RESTARTS = {
    "failures": {"restart": {"rolling_restart": "web", "at": "6s", "every": "10s", "for": "2s"}},
    "traffic.users.timeout": "5s",
}


def nginx(location="", upstream="", servers=SERVERS):
    return "nginx.conf", NGINX.format(servers=servers, upstream=upstream, location=location)


def haproxy(*lines):
    return "haproxy.cfg", HAPROXY.format(lines="\n  ".join(lines))


def fitted(folder, configuration, changes=(), *, is_alone=True):
    file, text = configuration
    (folder / file).write_text(text, "utf-8")
    if not is_alone:
        (folder / "compose.yaml").write_text(COMPOSE.format(image=file.partition(".")[0], file=file), "utf-8")
    return sim.load_text(sim.fit(folder / file if is_alone else folder).text, "fitted.yaml", changes)


def proxy_and_policy(scenario):
    proxy = scenario.resolve(scenario.baseline).services[0]
    return proxy, next(calls_in(proxy.steps)).policy


@pytest.mark.parametrize("is_alone", [False, True])
@pytest.mark.parametrize(
    "configuration, situation, failed_pct, p99_s",
    [
        (nginx("proxy_read_timeout 2s;"), FREEZE, 21.7, 0.309),
        (nginx("proxy_read_timeout 2s; proxy_ignore_client_abort on;"), FREEZE, 2.0, 0.268),
        (haproxy(), RESTARTS, 0.4, 2.125),
        (haproxy("retries 0"), RESTARTS, 5.4, 0.265),
        (haproxy("option httpchk GET /health"), FREEZE, 10.0, 0.261),
    ],
    ids=["read timeout", "ignored aborts", "default retries", "no retries", "HTTP checks"],
)
def test_an_imported_proxy_fails_as_the_real_one(configuration, situation, failed_pct, p99_s, is_alone, tmp_path):
    """The figures are from tests/validation/real/data/products.json."""
    changes = {
        "run": {"duration": "40s", "warmup": "2s", "replications": 3},
        "unknowns": None,
        "services.web.steps": [{"io": {"gamma": {"mean": "100ms", "cv": 0.5}}}],
        "traffic.users.arrivals": "poisson(40/s)",
    }
    scenario = fitted(tmp_path, configuration, changes | situation, is_alone=is_alone)
    row = sim.run(scenario, workers=1).summary().iloc[0]
    assert 100 * (1 - row.answered_share) == pytest.approx(failed_pct, rel=0.25, abs=0.5)
    assert row.latency_p99_ok_s == pytest.approx(p99_s, rel=0.15)


@pytest.mark.parametrize(
    "servers, name, count",
    [
        ("server 127.0.0.1:8001; server 127.0.0.1:8002; server localhost:8003;", "app", 3),
        ("server 10.0.0.1; server [::1]:80; server 10.0.0.3 backup; server 10.0.0.4 down;", "app", 2),
        ("server unix:/run/a.sock; server unix:/run/b.sock;", "app", 2),
        ("server shop.internal:8001; server shop.internal:8002;", "shop", 2),
    ],
)
def test_each_active_server_of_a_lone_file_is_an_instance(servers, name, count, tmp_path):
    _, backend = fitted(tmp_path, nginx(servers=servers)).resolve("baseline").services
    assert (backend.name, len(backend.instances)) == (name, count)


def test_a_lone_file_is_found_in_its_folder_and_needs_a_server(tmp_path):
    (tmp_path / "nginx.conf").write_text("server { location / { proxy_pass http://127.0.0.1:8000; } }", "utf-8")
    assert "call: backend" in sim.fit(tmp_path).text
    (tmp_path / "nginx.conf").write_text("server { root /srv/www; }", "utf-8")
    with pytest.raises(DsimError, match="passes requests to no server"):
        sim.fit(tmp_path)


@pytest.mark.parametrize(
    "lines, expected",
    [
        ((), (4, "same", 1.0, ("connect_timeout", "refused"))),
        (("retries 1", "timeout connect 200ms"), (2, "same", 0.2, ("connect_timeout", "refused"))),
        (("option redispatch", "retry-on 503 empty-response"), (4, "another", 0.0, ("error", "reset", "shed"))),
        (("option redispatch 0",), (4, "same", 1.0, ("connect_timeout", "refused"))),
        (("option redispatch", "retries 0"), None),
        (("retry-on none",), None),
    ],
)
def test_the_retries_of_haproxy(lines, expected, tmp_path):
    retry = proxy_and_policy(fitted(tmp_path, haproxy(*lines)))[1].retry
    assert (retry and (retry.attempts, retry.server, retry.initial_s, tuple(sorted(retry.on)))) == expected


def test_options_that_change_the_profile(tmp_path):
    assert proxy_and_policy(fitted(tmp_path, haproxy("option abortonclose")))[0].when_caller_leaves == "stop"
    pooled = nginx("proxy_http_version 1.1; proxy_connect_timeout 2s;", "keepalive 16;")
    transport = proxy_and_policy(fitted(tmp_path, pooled))[1].transport
    assert (transport.max_idle, transport.connect_timeout_s) == (16, 2.0)


@pytest.mark.parametrize("slow", ["", "proxy_http_version 1.1;"])
@pytest.mark.parametrize("root", ["", "proxy_http_version 1.1;"])
def test_keepalive_is_called_unread_only_if_the_scenario_lacks_it(root, slow, tmp_path):
    locations = f"{root} }} location /slow {{ proxy_pass http://app; {slow}"
    result = fitted(tmp_path, nginx(locations, "keepalive 16;"))
    is_written = proxy_and_policy(result)[1].transport.max_idle == 16
    assert is_written == bool(root)
    assert any("keepalive at" in note for note in sim.fit(tmp_path / "nginx.conf").notes) != is_written


@pytest.mark.parametrize(
    "command, profile",
    [
        ("gunicorn -w 4 app:app", "gunicorn"),
        ("gunicorn -w 2 --threads 4 app:app", "gunicorn-gthread"),
        ("uvicorn app:app", "uvicorn"),
        ("gunicorn -k gevent app:app", None),
        ("gunicorn -w $$N app:app", None),
    ],
)
def test_application_servers_get_their_profiles(command, profile, tmp_path):
    compose = f"services: {{web: {{image: shop/web, ports: ['80:80'], command: '{command}'}}}}"
    (tmp_path / "compose.yaml").write_text(compose, "utf-8")
    assert sim.load_text(sim.fit(tmp_path).text, "fitted.yaml").forms["baseline"].services["web"].profile == profile


@pytest.mark.parametrize(
    "configuration",
    [
        nginx(servers="server 10.0.0.1; server 10.0.0.3 backup; server 10.0.0.4 down;"),
        haproxy("server spare 10.0.0.3:80 backup"),
    ],
    ids=["nginx", "haproxy"],
)
def test_a_backup_server_is_named_as_such(tmp_path, configuration):
    file, text = configuration
    (tmp_path / file).write_text(text, "utf-8")
    notes = " ".join(sim.fit(tmp_path / file).notes)
    assert "backup" in notes
    assert "unknown host" not in notes
