"""Calls and stores of Kubernetes manifests, Procfiles and ECS tasks that only the project around them shows."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

from sim.core.confinement import confined
from sim.importers.manifests.calls.dependencies import store_drivers
from tests.importers.manifests.clusters import deployment, service, thing
from tests.importers.manifests.test_platforms import Fitted, write_files

ROUTE = "server { location / { proxy_pass http://cart:80; } }"
NGINX = "FROM nginx\nCOPY {} /etc/nginx/conf.d/default.conf"
CALLER = {"requirements.txt": "", "app.py": "get('http://cart:80')"}


def cluster(folder: Path, files: dict[str, str], *objects: Any) -> Fitted:
    write_files(folder, {"k8s/app.yaml": yaml.safe_dump_all(objects), **files})
    return Fitted(folder / "k8s")


def task(folder: Path, files: dict[str, str], *containers: dict[str, Any]) -> Fitted:
    write_files(folder, {"ecs/task.json": json.dumps({"containerDefinitions": containers}), **files})
    return Fitted(folder / "ecs/task.json")


def server(name: str, port: int, **env: str) -> dict[str, Any]:
    variables = [{"name": key, "value": value} for key, value in env.items()]
    return {"name": name, "image": name, "portMappings": [{"containerPort": port}], "environment": variables}


def inside(folder: str, files: dict[str, str]) -> dict[str, str]:
    return {f"{folder}/{name}": text for name, text in files.items()}


@pytest.mark.parametrize(
    "files, products",
    [
        ({"Gemfile": "gem 'pg'\n# gem 'redis'"}, ["postgres"]),
        ({"package.json": '{"keywords": ["redis"], "dependencies": {"mongoose": "^8"}}'}, ["mongo"]),
        ({"go.mod": "github.com/lib/pq v1 // indirect"}, []),
        ({"requirements.txt": "psycopg2\nPyMySQL"}, ["database"]),
        ({"Gemfile": "gem 'pg'\ngem 'mysql2'", "config/database.yml": "  adapter: mysql2"}, ["mysql"]),
    ],
)
def test_drivers_in_package_files(files: dict[str, str], products: list[str], tmp_path: Path) -> None:
    write_files(tmp_path, files)
    assert list(store_drivers(tmp_path)) == products
    (tmp_path / "other").mkdir()
    with confined(tmp_path / "other"):
        assert not store_drivers(tmp_path)


@pytest.mark.parametrize(
    "name, files",
    [
        ("shop", {"shop/Dockerfile": NGINX.format("shop/a.conf"), "shop/a.conf": ROUTE}),
        ("shop", {"docker/shop.Dockerfile": NGINX.format("a.conf"), "a.conf": ROUTE}),
        ("shop-nginx", {"nginx.conf": ROUTE}),
        ("shop", {"compose.yaml": "services: {shop: {build: tier1}}", **inside("tier1", CALLER)}),
        ("shop", {"skaffold.yaml": "build: {artifacts: [{image: me/shop, context: a}]}", **inside("a", CALLER)}),
        ("shop", {"compose.yaml": "{", **inside("shop/Shop.Web", {"Dockerfile": "", **CALLER})}),
        ("shop-backend", inside("server", CALLER)),
    ],
)
def test_the_sources_of_an_image(name: str, files: dict[str, str], tmp_path: Path) -> None:
    assert cluster(tmp_path, files, deployment(name), deployment("cart")).calls == {name: ["cart"]}


@pytest.mark.parametrize(
    "secret, files, calls",
    [
        ("env", {"requirements.txt": "redis\npika", "a.py": "settings.REDIS_URL"}, {"shop": ["redis"]}),
        ("env", {"requirements.txt": "", "a.py": "settings.REDIS_URL"}, {}),
        ("mysql-env", {}, {"shop": ["mysql"]}),
    ],
)
def test_a_missing_secret(secret: str, files: dict[str, str], calls: dict[str, list[str]], tmp_path: Path) -> None:
    shop = deployment("shop", main={"envFrom": [{"secretRef": {"name": secret}}]})
    assert cluster(tmp_path, inside("shop", files), shop).calls == calls


def test_the_name_of_a_secret_tells_the_engine(tmp_path: Path) -> None:
    shop = deployment("shop", env={"DB_URL": {"valueFrom": {"secretKeyRef": {"name": "mongo-login", "key": "url"}}}})
    assert cluster(tmp_path, {}, shop).calls == {"shop": ["mongo"]}


@pytest.mark.parametrize("port, is_store", [(6379, True), (80, False)])
def test_a_custom_image_of_a_store(port: int, is_store: bool, tmp_path: Path) -> None:
    custom = deployment("redis-bloom", main={"ports": [{"containerPort": port}]})
    assert ("redis-bloom" in cluster(tmp_path, {}, deployment("web"), custom).tree.get("stores", {})) == is_store


def test_an_external_name_may_be_an_alias(tmp_path: Path) -> None:
    alias = thing("Service", "basket", "a", type="ExternalName", externalName="cart.b.svc.cluster.local")
    web = deployment("web", "a", env={"BASKET_URL": "http://basket"})
    assert cluster(tmp_path, {}, web, alias, deployment("cart", "b"), service("cart", "b")).calls == {"web": ["cart"]}


def test_a_route_to_a_brokers_console_is_not_a_call(tmp_path: Path) -> None:
    files = {"nginx.conf": ROUTE + ROUTE.replace("cart:80", "rabbitmq:15672")}
    assert cluster(tmp_path, files, *map(deployment, ("nginx", "cart", "rabbitmq"))).calls["nginx"] == ["cart"]


@pytest.mark.parametrize(
    "files, stores",
    [
        ({}, ["postgres"]),
        ({".env": "DATABASE_URL=postgres://me:hunter2@localhost/a"}, ["postgres"]),
        ({".env": "MONGO_URL=mongodb://me:hunter2@db.example.com/a"}, ["mongo"]),
        ({"app.json": '{"addons": ["jawsdb"]}'}, ["mysql"]),
        ({"Procfile": "web: puma\nworker: sidekiq"}, ["postgres", "redis", "redis-queue"]),
    ],
)
def test_the_stores_of_a_procfile(files: dict[str, str], stores: list[str], tmp_path: Path) -> None:
    write_files(tmp_path, {"Procfile": "web: puma", "Gemfile": "gem 'pg'\ngem 'redis'", **files})
    fitted = Fitted(tmp_path / "Procfile")
    assert fitted.calls["web"] == stores and "hunter2" not in fitted.text


def test_the_driver_tells_the_engine_of_a_task(tmp_path: Path) -> None:
    assert task(tmp_path, {"Gemfile": "gem 'mysql2'"}, server("shop", 80, DB_HOST="${HOST}")).calls == {
        "shop": ["mysql"]
    }


@pytest.mark.parametrize("text, entries", [(ROUTE, ["frontend"]), ("server { root /www; }", ["frontend", "cart"])])
def test_the_nginx_of_a_front_end_in_a_task(text: str, entries: list[str], tmp_path: Path) -> None:
    files = {"frontend/Dockerfile": NGINX.format("a.conf"), "frontend/a.conf": text}
    assert task(tmp_path, files, server("frontend", 81), server("cart", 80)).entries == entries


@pytest.mark.parametrize(
    "host, is_call", [("cart-api:81", True), ("cart.shop.local", True), ("cart-api:82", False), ("cart.com:81", False)]
)
def test_a_private_name_of_a_task(host: str, is_call: bool, tmp_path: Path) -> None:
    fitted = task(tmp_path, {}, server("web", 80, NEXT_URL=f"http://{host}"), server("my-cart-container", 81))
    assert bool(fitted.calls) == is_call
