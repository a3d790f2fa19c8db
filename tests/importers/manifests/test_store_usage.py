"""Whether a service uses a store whose address it has."""

from __future__ import annotations

from pathlib import Path

import pytest

import sim
from sim.importers.fitting._inputs.sources import read_sources
from sim.importers.manifests._address_origins import AddressOrigin
from sim.importers.manifests._usage_rules import Usage, UsageEvidence, decide_usage
from tests.importers.manifests.clusters import deployment, thing
from tests.importers.manifests.test_cluster_evidence import cluster, inside, server, task
from tests.importers.manifests.test_platforms import Fitted, project, write_files

OWN_FILES = ", ".join(f"{name}: {{build: {name}, env_file: {name}/.env, ports: [1]}}" for name in ("cart", "auth"))


@pytest.mark.parametrize(
    "evidence, usage",
    [
        (UsageEvidence(AddressOrigin.EXPLICIT, is_read=False, has_driver=False, is_client=False), Usage.USED),
        (UsageEvidence(AddressOrigin.IMPORTED, has_driver=False), Usage.UNUSED),
        (UsageEvidence(AddressOrigin.IMPORTED, has_driver=False, is_read=True), Usage.USED),
        (UsageEvidence(AddressOrigin.IMPORTED, is_read=False, is_read_by_peer=True, is_shared=True), Usage.UNUSED),
        (UsageEvidence(AddressOrigin.IMPORTED, is_read=False, is_read_by_peer=True), Usage.DOUBTFUL),
        (UsageEvidence(AddressOrigin.IMPORTED, is_client=False, has_client_peer=True), Usage.DOUBTFUL),
        (UsageEvidence(AddressOrigin.IMPORTED, is_read_by_peer=True, has_client_peer=True), Usage.USED),
        (UsageEvidence(AddressOrigin.TEMPLATE, is_withheld=True), Usage.UNUSED),
        (UsageEvidence(AddressOrigin.DOTENV, is_withheld=True), Usage.USED),
        (UsageEvidence(AddressOrigin.EXPLICIT, is_client=False, is_incidental=True), Usage.DOUBTFUL),
        (UsageEvidence(AddressOrigin.CODE), Usage.USED),
    ],
)
def test_the_decision(evidence: UsageEvidence, usage: Usage) -> None:
    assert decide_usage(evidence) is usage


@pytest.mark.parametrize("keys, is_used", [("env_file: settings", False), ("environment: [REDIS_HOST=a]", True)])
def test_the_name_of_a_file_does_not_decide(tmp_path: Path, keys: str, is_used: bool) -> None:
    manifest = f"services: {{gateway: {{build: gateway, {keys}}}}}"
    write_files(tmp_path, {"compose.env.yaml": manifest, "settings": "REDIS_HOST=a", "gateway/go.mod": ""})
    assert bool(Fitted(tmp_path / "compose.env.yaml").calls) == is_used


def test_a_shared_store_without_client_code_remains_a_question(tmp_path: Path) -> None:
    shared = thing("ConfigMap", "env") | {"data": {"PGHOST": "postgres"}}
    workloads = [deployment(name, main={"envFrom": [{"configMapRef": {"name": "env"}}]}) for name in ("cart", "auth")]
    files = {"cart/a.js": "knex()", "auth/a.js": "start()"}
    assert cluster(tmp_path, files, shared, *workloads, deployment("postgres")).calls == {"cart": ["postgres"]}
    (known,) = read_sources([tmp_path / "k8s"]).known
    assert [(link.caller, link.callee) for link in known.links if link.is_doubtful] == [("auth", "postgres")]


@pytest.mark.parametrize("text, callers", [("\nMONGO_HOST=a", {"cart"}), ("MONGO_HOST=b", {"cart", "auth"})])
def test_separate_env_files_share_only_equal_addresses(tmp_path: Path, text: str, callers: set[str]) -> None:
    files = {"cart/.env": "MONGO_HOST=a", "auth/.env": text, "cart/a.js": "env.MONGO_HOST", "auth/a.js": "start()"}
    assert project(tmp_path, OWN_FILES, files).calls.keys() == callers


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


@pytest.mark.parametrize("keys", ["ports: [2]", "command: celery worker, depends_on: [mq]"])
def test_a_doubtful_store_outside_the_files_is_a_question(tmp_path: Path, keys: str) -> None:
    services = f"cart: {{build: cart, env_file: all, ports: [1]}}, auth: {{build: auth, env_file: all, {keys}}}"
    files = {"all": "PGHOST=db.example.com", "cart/a.js": "knex()", "auth/a.js": "start()"}
    project(tmp_path, services + ", mq: {image: rabbitmq}", files)
    assert "Are there calls auth → postgres?" in str(sim.fit(tmp_path / "compose.yaml").assumptions)


def test_a_store_outside_the_files_is_not_dropped_silently(tmp_path: Path) -> None:
    files = {"all": "REDIS_HOST=hunter2.example.com", "gateway/go.mod": ""}
    notes = str(project(tmp_path, "gateway: {build: gateway, env_file: all}", files).notes)
    assert "REDIS_HOST of gateway" in notes and "hunter2" not in notes


@pytest.mark.parametrize(
    "item, is_guess", [("PGHOST", True), ("DB_HOST=a.example.com", True), ("PGHOST=a.example.com", False)]
)
def test_a_store_without_a_known_host_or_engine_is_a_guess(tmp_path: Path, item: str, is_guess: bool) -> None:
    assert ("are guesses" in str(project(tmp_path, f"cart: {{image: a, environment: [{item}]}}").notes)) == is_guess
