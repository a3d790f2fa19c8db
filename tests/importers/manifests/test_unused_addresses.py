"""Which variables prove a call, and how the addresses that make none are reported."""

from pathlib import Path

import pytest

import sim
from tests.importers.manifests.clusters import deployment
from tests.importers.manifests.test_cluster_evidence import cluster
from tests.importers.manifests.test_platforms import Fitted, project, write_files


@pytest.mark.parametrize("setting", ["TAX_TIMEOUT", "TAX_RETRIES", "TAX_POOL_SIZE"])
def test_a_shared_call_policy_proves_no_call(tmp_path: Path, setting: str) -> None:
    services = "cart: {build: cart, env_file: all}, auth: {build: auth, env_file: all}, tax: {image: tax}"
    files = {"all": f"TAX_URL=http://tax\n{setting}=3", "cart/a.js": "env.TAX_URL", "auth/a.js": "start()"}
    fitted = project(tmp_path, services, files)
    assert fitted.calls == {"cart": ["tax"]} and setting in fitted.text


def test_an_own_call_policy_suggests_a_call(tmp_path: Path) -> None:
    fitted = project(tmp_path, "cart: {image: a, env_file: own}, tax: {image: b}", {"own": "TAX_TIMEOUT=3"})
    assert fitted.calls == {"cart": ["tax"]}


def test_an_own_address_does_not_hide_the_others(tmp_path: Path) -> None:
    cart = "cart: {image: a, environment: [SELF_HOST=cart, TAX_HOST=tax, AUTH_HOST=auth]}"
    assert project(tmp_path, cart + ", tax: {image: b}, auth: {image: c}").calls == {"cart": ["auth", "tax"]}


@pytest.mark.parametrize(
    "name, value, count",
    [
        ("PG_HOST", "localhost", 1),
        ("TAX_URL", "http://hunter2:80", 1),
        ("TAX_URL", "https://me:hunter2@tax.example.com", 1),
        ("PG_HOST", "db.example.com", 0),
        ("DATABASE_URL", "Data Source=shop.db", 0),
        ("SHOP_HOST", "0.0.0.0", 0),
        ("FRONTEND_URL", "https://example.com", 0),
    ],
)
def test_an_address_without_a_call_is_reported_once(tmp_path: Path, name: str, value: str, count: int) -> None:
    for fitted in (
        project(tmp_path / "a", f"cart: {{image: a, environment: ['{name}={value}']}}"),
        cluster(tmp_path / "b", {}, deployment("cart", env={name: value})),
    ):
        notes = " ".join(fitted.notes)
        assert notes.count(f"{name} of cart") == count and "hunter2" not in notes


def test_the_addresses_in_the_template_of_a_procfile_are_reported(tmp_path: Path) -> None:
    write_files(tmp_path, {"Procfile": "web: puma", ".env.sample": "SEARCH_HOST="})
    assert "SEARCH_HOST of web" in " ".join(Fitted(tmp_path / "Procfile").notes)


def test_localhost_is_a_real_store_on_the_network_of_the_host(tmp_path: Path) -> None:
    fitted = project(tmp_path, "cart: {image: a, network_mode: host, environment: [PG_HOST=localhost]}")
    assert fitted.calls == {"cart": ["postgres"]}


@pytest.mark.parametrize("name, has_routes", [("ai-gateway", False), ("bonsai-gateway", True)])
def test_a_gateway_to_models_is_not_in_front(tmp_path: Path, name: str, has_routes: bool) -> None:
    assert bool(project(tmp_path, f"{name}: {{image: a, ports: [1]}}, cart: {{image: b}}").calls) == has_routes


def test_build_agents_get_no_users_but_build_servers_do(tmp_path: Path) -> None:
    services = "a: {image: gitlab-runner, ports: [1]}, b: {image: sonarqube, ports: [2]}"
    assert project(tmp_path, services).entries == ["b"]


@pytest.mark.parametrize("item", ["CART_URL:http://u:SECRET@cart-host", "DATABASE_URL:postgres://u:SECRET@db_host"])
def test_a_value_after_a_mistaken_colon_is_not_printed(tmp_path: Path, item: str) -> None:
    (tmp_path / "compose.yaml").write_text(f"services: {{web: {{image: a, ports: [1], environment: ['{item}']}}}}")
    fit = sim.fit(tmp_path)
    shown = f"{fit.text} {fit.notes} {fit.warnings}"
    assert item.partition(":")[0] in shown and "SECRET" not in shown


@pytest.mark.parametrize(
    "file, text, count",
    [
        ("a.js", "fetch('http://hunter2:80/a')\nfetch('http://hunter2:80/b')", 1),
        ("a.js", "fetch('https://me:hunter2@api.example.com/pay')", 1),
        ("a.js", "fetch(process.env.TAX_SERVICE_URL)", 1),
        ("a.js", "connect('redis://:hunter2@localhost:6379')", 1),
        ("application.yml", "routes: [{uri: 'lb://hunter2'}]", 1),
        ("a.js", "fetch('http://auth:80')", 0),
        ("a.js", "fetch(process.env.LOGIN_URL || 'http://login:80')", 0),
        ("a.js", "xmlns = 'http://www.w3.org/2000/svg'", 0),
    ],
)
def test_an_unmatched_address_in_a_project_is_located(tmp_path: Path, file: str, text: str, count: int) -> None:
    services = "cart: {build: cart, environment: [LOGIN_URL=http://auth]}, auth: {image: b}"
    notes = " ".join(project(tmp_path, services, {f"cart/{file}": text}).notes)
    assert notes.count(f"cart/{file}:") == count and "hunter2" not in notes


def test_a_driver_without_an_address_is_reported(tmp_path: Path) -> None:
    files = {"cart/requirements.txt": "psycopg2"}
    assert "cart → postgres" in str(project(tmp_path, "cart: {build: cart}", files).notes)
    assert not project(tmp_path, "cart: {build: cart, environment: [PGHOST=db.example.com]}", files).notes
    assert not project(tmp_path, "cart: {build: cart}, db: {image: postgres}", files).notes


def test_unknown_routes_are_reported(tmp_path: Path) -> None:
    assert "No routes of gateway" in str(project(tmp_path, "gateway: {image: a, ports: [1]}, cart: {image: b}").notes)


@pytest.mark.parametrize("names, guesses", [(["cart"], []), (["frontend", "cart"], ["cart"])])
def test_one_of_several_published_ports_is_a_guess(tmp_path: Path, names: list[str], guesses: list[str]) -> None:
    project(tmp_path, ", ".join(f"{name}: {{image: a, ports: [1]}}" for name in names))
    assert [entry.name for entry in sim.fit(tmp_path).entry_points if entry.is_guess] == guesses
