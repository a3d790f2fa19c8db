"""Each setting of a proxy reaches the scenario as it is meant, or a note names it."""

from pathlib import Path

import pytest
import yaml

import sim
from tests.importers.manifests.test_proxy_profiles import haproxy, nginx


def fitted(folder: Path, configuration: tuple[str, str]) -> tuple[dict, str]:
    """Return the proxy's call policy, and the notes."""
    file, text = configuration
    (folder / file).write_text(text, "utf-8")
    fit = sim.fit(folder / file)
    calls = yaml.safe_load(fit.text)["services"]["proxy"].get("calls", {})
    return next(iter(calls.values()), {}), " ".join(fit.notes).replace(f"{folder.name}/", "")


@pytest.mark.parametrize("value", ["${VALUE}", "soon"])
@pytest.mark.parametrize(
    "name",
    ["read_timeout", "connect_timeout", "next_upstream", "next_upstream_tries", "http_version", "ignore_client_abort"],
)
def test_an_unreadable_value_of_nginx_is_named_and_leaves_the_default(tmp_path: Path, name: str, value: str) -> None:
    policy, notes = fitted(tmp_path, nginx(f"proxy_{name} {value};"))
    assert f"so defaults were assumed: proxy_{name} at nginx.conf:4" in notes
    assert policy == ({"read_timeout": "60s"} if name == "read_timeout" else {})


@pytest.mark.parametrize("option", ["max_fails", "fail_timeout"])
def test_an_unreadable_option_of_a_server_is_named(tmp_path: Path, option: str) -> None:
    assert f"{option} at nginx.conf:3" in fitted(tmp_path, nginx(servers=f"server web:80 {option}=${{X}};"))[1]


@pytest.mark.parametrize("space", ["\n", " "])
@pytest.mark.parametrize(
    "location, upstream, name",
    [
        ("proxy_read_timeout 5s;|proxy_connect_timeout 2s;", "", "proxy_read_timeout"),
        ("proxy_set_header Host $host;|proxy_read_timeout 5s;", "", "proxy_set_header"),
        ("", "server web4:80;|server web5:80;", "server"),
    ],
)
def test_a_missing_semicolon_loses_no_directive(
    tmp_path: Path, location: str, upstream: str, name: str, space: str
) -> None:
    policy, notes = fitted(tmp_path, nginx(location.replace(";|", space), upstream.replace(";|", space)))
    expected, other_notes = fitted(tmp_path, nginx(location.replace("|", space), upstream.replace("|", space)))
    assert policy == expected and f"The semicolon after {name} at nginx.conf:" in notes
    assert other_notes in notes and "semicolon" not in other_notes


@pytest.mark.parametrize(
    "location, upstream, name",
    [
        ("", "proxy_read_timeout 5s;", "proxy_read_timeout"),
        ("} location /static { proxy_read_timeout 5s;", "", "proxy_read_timeout"),
        ("fastcgi_read_timeout 5s;", "", "fastcgi_read_timeout"),
        ("least_conn;", "", "least_conn"),
        ("proxy_next_upstream_timeout 5s;", "", "proxy_next_upstream_timeout"),
    ],
)
def test_a_setting_that_reaches_no_call_is_named(tmp_path: Path, location: str, upstream: str, name: str) -> None:
    policy, notes = fitted(tmp_path, nginx(location, upstream))
    assert not policy and f"were not read: {name} at" in notes


@pytest.mark.parametrize(
    "options, expected, differ",
    [
        (["max_fails=3", "max_fails=3", "max_fails=9"], {"max_fails": 3}, "max_fails"),
        (["", "", "fail_timeout=30s"], None, "fail_timeout"),
        (["max_fails=3", "max_fails=3", "max_fails=9 backup"], {"max_fails": 3}, ""),
        (["max_fails=1 fail_timeout=10", "", ""], {"max_fails": 1, "fail_timeout": "10s"}, ""),
    ],
)
def test_servers_that_differ_get_the_usual_options(
    tmp_path: Path, options: list[str], expected: object, differ: str
) -> None:
    servers = " ".join(f"server 10.0.0.{number} {text};" for number, text in enumerate(options, 1))
    policy, notes = fitted(tmp_path, nginx(servers=servers))
    assert policy.get("balance", {}).get("nginx_round_robin") == expected
    assert f"differ in {differ}" in notes if differ else "differ" not in notes


def test_the_servers_of_haproxy_have_the_options_of_the_first(tmp_path: Path) -> None:
    policy, notes = fitted(tmp_path, haproxy("server s0 web0:8000", "server s4 web4:8000 maxconn 5"))
    assert not {"health", "limit"} & set(policy) and "differ in check and maxconn" in notes


DEFAULTS = """defaults base
  timeout connect 2s
defaults fast from base
  timeout server 1s
defaults slow
  timeout server 9s
"""


@pytest.mark.parametrize(
    "source, timeout, connects", [("from fast", "1s", True), ("", "9s", False), ("from base", None, True)]
)
def test_a_backend_inherits_from_the_defaults_that_it_names(
    tmp_path: Path, source: str, timeout: object, connects: bool
) -> None:
    policy, notes = fitted(tmp_path, ("haproxy.cfg", f"{DEFAULTS}backend app {source}\n  server a web:80\n"))
    assert (policy.get("read_timeout"), "transport" in policy) == (timeout, connects) and "from at" not in notes


@pytest.mark.parametrize(
    "condition, timeout",
    [
        ("defined(FAST)", "9s"),
        ("!defined(FAST)", "1s"),
        ("version_atleast(2.4)", "1s"),
        ("0", "9s"),
        ('streq("a",b)', "9s"),
    ],
)
def test_one_branch_of_a_conditional_block_is_read(tmp_path: Path, condition: str, timeout: str) -> None:
    lines = f".if {condition}", "timeout server 1s", ".else", "timeout server 9s", ".endif"
    policy, notes = fitted(tmp_path, haproxy(*lines))
    assert policy["read_timeout"] == timeout and ".if at haproxy.cfg:9" in notes
    assert f"timeout server at haproxy.cfg:{10 if timeout == '9s' else 12}" in notes


@pytest.mark.parametrize(
    "text, named",
    [
        ("frontend f\n timeout server 1s\nbackend a\n server a web:80", "timeout server at haproxy.cfg:2"),
        ("frontend f\n use_backend a if x\nbackend a\n server a web:80", "use_backend at haproxy.cfg:2"),
        ("backend a\n server a web:80\nlog-forward logs\n timeout server 1s", "timeout server at haproxy.cfg:4"),
        (
            "defaults\n timeout server ${T}\nbackend a\n server a web:80\n"
            "backend b\n timeout server 1s\n server b api:80",
            "timeout server at haproxy.cfg:2",
        ),
        ("backend a\n server a web:80\nbackend b\n option abortonclose\n server b api:80", "only for some backends"),
    ],
)
def test_a_setting_of_haproxy_that_does_not_apply_is_named(tmp_path: Path, text: str, named: str) -> None:
    assert named in fitted(tmp_path, ("haproxy.cfg", text))[1]
