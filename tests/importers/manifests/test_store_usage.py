"""Whether a service uses a store whose address it has."""

from pathlib import Path

import pytest

from tests.importers.manifests.clusters import deployment
from tests.importers.manifests.test_cluster_evidence import cluster, inside, server, task
from tests.importers.manifests.test_platforms import project

OWN_FILES = ", ".join(f"{name}: {{build: {name}, env_file: {name}/.env, ports: [1]}}" for name in ("cart", "auth"))


def test_env_files_with_equal_names_are_not_one_file(tmp_path: Path) -> None:
    files = dict.fromkeys(("cart/.env", "auth/.env"), "TAX_URL=http://tax")
    files |= {"cart/a.js": "env.TAX_URL", "auth/a.js": "start()"}
    assert project(tmp_path, OWN_FILES + ", tax: {image: tax}", files).calls == {"cart": ["tax"], "auth": ["tax"]}


@pytest.mark.parametrize(
    "driver, code, env, callees",
    [
        ("pymongo", 'getenv("DATABASE_URL")', {}, ["mongo"]),
        ("pymongo", 'connect("mongodb://me:hunter2@db.example.com")', {}, ["mongo"]),
        ("pymongo", "start()", {}, None),
        ("flask", 'getenv("DATABASE_URL")', {}, None),
        ("psycopg2", 'getenv("DATABASE_URL")', {"DATABASE_URL": "sqlite:///a"}, None),
        ("pymongo", 'getenv("MONGO_URL")', {"MYSQL_HOST": "a"}, ["mysql"]),
    ],
)
def test_a_driver_and_an_address_imply_a_database(
    tmp_path: Path, driver: str, code: str, env: dict[str, str], callees: list[str] | None
) -> None:
    fitted = cluster(tmp_path, inside("shop", {"requirements.txt": driver, "a.py": code}), deployment("shop", env=env))
    assert fitted.calls.get("shop") == callees and "hunter2" not in fitted.text


def test_the_environment_file_of_a_task_has_the_addresses_of_its_drivers(tmp_path: Path) -> None:
    shop = server("shop", 80) | {"environmentFiles": [{"type": "s3", "value": "shop.env"}]}
    files = inside("shop", {"requirements.txt": "redis", "a.py": "settings.REDIS_URL"})
    assert task(tmp_path, files, shop).calls == {"shop": ["redis"]}


def test_virtual_customers_generate_load_but_virtual_users_may_be_a_service(tmp_path: Path) -> None:
    fitted = project(tmp_path, "a: {image: virtual-customer, ports: [1]}, b: {image: virtual-users, ports: [2]}")
    assert fitted.entries == ["b"]


@pytest.mark.parametrize("variable", ["DATABASE_URL", "SPRING_DATASOURCE_URL"])
def test_a_library_may_read_the_address_in_a_file_of_its_own(tmp_path: Path, variable: str) -> None:
    files = dict.fromkeys(("cart/.env", "auth/.env"), f"{variable}=postgres://db.example.org/a")
    files |= {"cart/a.py": "sqlalchemy(DATABASE_URL)", "auth/a.py": "start()", "auth/requirements.txt": "psycopg2"}
    assert project(tmp_path, OWN_FILES, files).calls.keys() == {"cart", "auth"}


def test_a_store_outside_the_files_is_not_dropped_silently(tmp_path: Path) -> None:
    files = {"all": "REDIS_HOST=hunter2.example.com", "gateway/a.js": "start()", "cart/a.js": "env.REDIS_HOST"}
    services = "gateway: {build: gateway, env_file: all}, cart: {build: cart, env_file: all}"
    notes = str(project(tmp_path, services, files).notes)
    assert "REDIS_HOST of gateway" in notes and "hunter2" not in notes


@pytest.mark.parametrize(
    "item, is_guess", [("PGHOST", True), ("DB_HOST=a.example.com", True), ("PGHOST=a.example.com", False)]
)
def test_a_store_without_a_known_host_or_engine_is_a_guess(tmp_path: Path, item: str, is_guess: bool) -> None:
    assert ("are guesses" in str(project(tmp_path, f"cart: {{image: a, environment: [{item}]}}").notes)) == is_guess
