"""Which settings prove a call, and which only look like one."""

import json
from pathlib import Path

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from tests.importers.manifests.test_platforms import project

CART = "cart: {build: cart, ports: ['80:80']}, stock: {image: stock}, tax-engine: {image: tax}"


def test_a_variable_with_the_full_name_of_a_service_is_a_call(tmp_path: Path) -> None:
    files = {"cart/main.py": 'get(getenv("TAX_ENGINE_URL", "http://localhost:81"))'}
    assert project(tmp_path, CART, files).calls["cart"] == ["tax-engine"]


def test_a_missing_env_file_sets_the_stores_that_the_code_requires(tmp_path: Path) -> None:
    files = {"cart/main.js": "connect(process.env.MONGO_URI)"}
    assert project(tmp_path, "cart: {build: cart, env_file: .env}", files).calls["cart"] == ["mongo"]


def test_a_static_ip_address_is_a_call_and_signing_keys_are_not(tmp_path: Path) -> None:
    services = (
        "cart: {image: cart, ports: [80], environment: {A_URL: 'http://10.0.0.3', JWK_SET_URI: 'http://auth/keys'}},"
        "stock: {image: stock, networks: {main: {ipv4_address: 10.0.0.3}}}, auth: {image: auth}"
    )
    assert project(tmp_path, services).calls["cart"] == ["stock"]


def test_a_destination_of_a_route_is_not_a_topic(tmp_path: Path) -> None:
    services = "gateway: {build: gateway, ports: [80]}, cart: {image: cart}, rabbitmq: {image: rabbitmq}"
    files = {"gateway/appsettings.json": '{"Destinations": {"destination1": {"Address": "http://cart"}}}'}
    assert project(tmp_path, services, files).calls["gateway"] == ["cart"]


@pytest.mark.parametrize("name", ["cart-v2", "my-shop-cart"])
def test_sources_are_found_in_groups_and_without_affixes(tmp_path: Path, name: str) -> None:
    files = {"server/api/cart/Dockerfile": "FROM node", "server/api/cart/main.js": 'get("http://stock")'}
    assert project(tmp_path, name + ": {image: x, ports: [80]}, stock: {image: y}", files).calls[name] == ["stock"]


def test_sources_are_found_in_the_only_folder_that_starts_with_the_name(tmp_path: Path) -> None:
    files = {"cart_flask/Dockerfile": "FROM python", "cart_flask/main.py": 'get("http://stock")'}
    assert project(tmp_path, "cart: {image: x, ports: [80]}, stock: {image: y}", files).calls["cart"] == ["stock"]


def test_routes_are_read_from_a_named_dockerfile_with_unprivileged_nginx(tmp_path: Path) -> None:
    workloads = (
        f"apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, labels: {{app: {name}}}}}\n"
        f"spec: {{containers: [{{name: main, image: {name}}}]}}\n---\n"
        f"apiVersion: v1\nkind: Service\nmetadata: {{name: {name}}}\nspec: {{selector: {{app: {name}}}}}\n"
        for name in ("frontend", "cart")
    )
    (tmp_path / "all.yaml").write_text("---\n".join(workloads))
    (tmp_path / "Dockerfile.frontend").write_text("FROM nginxinc/nginx-unprivileged\nCOPY a.conf /etc/nginx/conf.d/")
    (tmp_path / "a.conf").write_text("server { location / { proxy_pass http://cart; } }")
    (known,) = read_sources([tmp_path / "all.yaml"]).known
    assert known.parts["frontend"].role == "proxy"
    assert [(link.caller, link.callee) for link in known.links] == [("frontend", "cart")]


def test_a_list_of_task_definitions_is_read(tmp_path: Path) -> None:
    tasks = [{"family": name, "containerDefinitions": [{"name": name, "image": name}]} for name in ("cart", "stock")]
    (file := tmp_path / "tasks.json").write_text(json.dumps({"taskDefinitions": tasks}))
    assert list(read_sources([file]).known[0].parts) == ["cart", "stock"]


@pytest.mark.parametrize("mode, calls", [("host", {"nginx": ["shop"], "shop": ["stock"]}), ("bridge", {})])
def test_localhost_leads_to_other_services_only_on_the_host_network(tmp_path, mode, calls) -> None:
    services = (
        "nginx: {image: nginx, volumes: ['./site.conf:/etc/nginx/conf.d/default.conf'], MODE}, "
        "shop: {image: shop, environment: {PORT: 5001, OTHER_URL: 'http://localhost:5002'}, MODE}, "
        "stock: {image: stock, environment: {STOCK_PORT: 5002, SHOP_PORT: 5001}, MODE}"
    ).replace("MODE", f"network_mode: {mode}")
    files = {"site.conf": "server { location / { proxy_pass http://127.0.0.1:5001; } }"}
    assert project(tmp_path, services, files).calls == calls


def test_a_front_end_without_calls_does_not_leave_the_back_end_idle(tmp_path) -> None:
    services = "frontend: {image: ui, depends_on: [shop]}, shop: {image: shop, links: [db]}, db: {image: postgres}"
    assert set(project(tmp_path, services).entries) == {"frontend", "shop"}


def test_a_front_end_without_calls_sends_no_users_to_background_jobs(tmp_path) -> None:
    services = (
        "frontend: {image: ui}, shop: {image: shop, expose: [80], links: [db]}, db: {image: postgres}, "
        "reports: {image: reports, links: [db]}"
    )
    assert set(project(tmp_path, services).entries) == {"frontend", "shop"}
