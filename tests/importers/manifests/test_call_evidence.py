"""Which settings prove a call, and which only look like one."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.importers.manifests.test_platforms import project

CART = "cart: {build: cart, ports: ['80:80']}, stock: {image: stock}, tax-engine: {image: tax}"


@pytest.mark.parametrize("use, callees", [("", ["stock"]), ("get(settings.tax_url)", ["stock", "tax-engine"])])
def test_a_declared_address_counts_only_if_code_uses_it(tmp_path: Path, use: str, callees: list[str]) -> None:
    settings = 'stock_url = "http://stock"\ntax_url = "http://tax-engine"'
    files = {"cart/config.py": settings, "cart/main.py": f"get(settings.stock_url)\n{use}"}
    assert project(tmp_path, CART, files).calls["cart"] == callees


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


@pytest.mark.parametrize("code, callees", [("serve()", ["cart"]), ("new Redis()", ["cart", "redis"])])
def test_a_gateway_calls_only_the_stores_that_its_code_names(tmp_path: Path, code: str, callees: list[str]) -> None:
    services = (
        "gateway: {build: gateway, ports: [80], depends_on: [cart, redis]},"
        "cart: {image: cart, depends_on: [redis]}, redis: {image: redis}"
    )
    assert sorted(project(tmp_path, services, {"gateway/main.js": code}).calls["gateway"]) == callees


def test_a_destination_of_a_route_is_not_a_topic(tmp_path: Path) -> None:
    services = "gateway: {build: gateway, ports: [80]}, cart: {image: cart}, rabbitmq: {image: rabbitmq}"
    files = {"gateway/appsettings.json": '{"Destinations": {"destination1": {"Address": "http://cart"}}}'}
    assert project(tmp_path, services, files).calls["gateway"] == ["cart"]


@pytest.mark.parametrize("name", ["cart-v2", "my-shop-cart"])
def test_sources_are_found_in_groups_and_without_affixes(tmp_path: Path, name: str) -> None:
    files = {"server/api/cart/Dockerfile": "FROM node", "server/api/cart/main.js": 'get("http://stock")'}
    assert project(tmp_path, name + ": {image: x, ports: [80]}, stock: {image: y}", files).calls[name] == ["stock"]
