"""Limits on workers and connections in configuration files, variables and options."""

from pathlib import Path

import pytest
import yaml

from sim.core.errors import DsimError
from sim.importers.fitting.description import FitOptions, describe_metrics
from sim.importers.fitting.inputs.sources import read_sources

SECRET = "hunter2"
FPM = f"[www]\n;pm.max_children = 5\npm.max_children = 12 ; tuned\nenv[KEY] = {SECRET}\n"
MPM = "<IfModule mpm_prefork_module>\n MaxRequestWorkers 12\n</IfModule>\n"
MPM += "<IfModule mpm_event_module>\n MaxRequestWorkers 400\n"
SPRING = "server: {tomcat: {threads: {max: 12}}}\n---\n"
SPRING += "spring.config.activate.on-profile: dev\nserver.tomcat.threads.max: 3\n"
INI = f"[database]\nPASSWD = {SECRET}\nMAX_OPEN_CONNS = 20\nMAX_IDLE_CONNS = 5\n[cache]\nMAX_IDLE_CONNS = 9\n"


def written(*locations: Path) -> tuple[dict, str]:
    description = describe_metrics(read_sources(locations).known, FitOptions("s"))
    text = description.write("s.yaml").text
    everything = " ".join([text, *description.notes, *description.warnings])
    assert SECRET not in everything
    return yaml.safe_load(text), everything


def project(folder: Path, web: str, files: dict[str, str], db: str = "image: postgres") -> Path:
    compose = f"services:\n  web: {{ports: [80], depends_on: [db], {web}}}\n  db: {{{db}}}\n"
    for name, text in {"compose.yaml": compose, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8")
    return folder


@pytest.mark.parametrize(
    "web, files",
    [
        ("image: shop, volumes: ['./x/pool:/usr/local/etc/php-fpm.d/www.conf:ro']", {"x/pool": FPM}),
        ("image: shop, volumes: ['./x:/etc/php-fpm.d']", {"x/www.conf": FPM.replace("12", "4"), "x/zz.conf": FPM}),
        ("image: 'wordpress:fpm'", {"www.conf": FPM + "[admin]\npm.max_children = 2\n"}),
        ("image: 'nextcloud:30-fpm', environment: {N: 12}", {"www.conf": FPM.replace("12", "${N}")}),
        ("image: php, environment: {FPM_PM_MAX_CHILDREN: 12}", {"www.conf": FPM.replace("12", "4")}),
        ("build: x", {"x/Dockerfile": "FROM php\nCOPY a.conf /etc/php-fpm.d/\n", "x/a.conf": FPM}),
        ("image: wordpress", {"httpd-mpm.conf": MPM}),
        ("image: tomcat", {"server.xml": '<Connector\n maxThreads="12"/>\n<!--\n<Connector maxThreads="9"/> -->'}),
        (
            "image: shop, volumes: ['./x:/app/config']",
            {"x/application.yml": SPRING, "x/application-a.yml": SPRING.replace("12", "7")},
        ),
        (
            "image: openjdk, environment: {SPRING_PROFILES_ACTIVE: a}",
            {"application.yml": SPRING.replace("12", "7"), "application-a.yml": SPRING},
        ),
        ("image: openjdk", {"application.properties": "server.tomcat.threads.max=${THREADS_MAX:12}"}),
        ("image: shop, environment: {JAVA_OPTS: -Xmx1g -Dserver.tomcat.threads.max=12}", {}),
    ],
)
def test_workers(tmp_path, web: str, files: dict[str, str]) -> None:
    tree, _ = written(project(tmp_path, web, files))
    assert tree["services"]["web"]["concurrency"] == {"threads": {"workers": 12}}


@pytest.mark.parametrize("value", [SECRET, "${UNSET}", "0", "-3", "9" * 30])
def test_an_unusable_value_is_reported_without_its_text(tmp_path, value: str) -> None:
    tree, text = written(project(tmp_path, "image: php", {"www.conf": FPM.replace("12", value)}))
    assert "concurrency" not in tree["services"]["web"] and "www.conf:3) is not a known positive number" in text


def test_named_files(tmp_path) -> None:
    project(tmp_path, "image: php", {"x/www.conf": FPM, "x/my.cnf": ""})
    tree, text = written(*(tmp_path / name for name in ("compose.yaml", "x/www.conf", "x/my.cnf")))
    assert tree["services"]["web"]["concurrency"]["threads"]["workers"] == 12 and "my.cnf was left out" in text
    with pytest.raises(DsimError, match="also give the Compose file"):
        written(tmp_path / "x/www.conf")


def test_a_config_map(tmp_path) -> None:
    container = {"name": "web", "image": "shop", "volumeMounts": [{"name": "v", "mountPath": "/etc/php-fpm.d"}]}
    pod = {"containers": [container], "volumes": [{"name": "v", "configMap": {"name": "fpm"}}]}
    objects = [
        {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": "web"},
            "spec": {"template": {"spec": pod}},
        },
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "fpm"}, "data": {"www.conf": FPM}},
    ]
    (tmp_path / "application.yaml").write_text(yaml.safe_dump_all(objects))
    assert written(tmp_path)[0]["services"]["web"]["concurrency"]["threads"]["workers"] == 12


@pytest.mark.parametrize("more, expected", [("", 40), (", command: postgres -c max_connections=60", 60)])
def test_the_connection_limit_of_postgres(tmp_path, more: str, expected: int) -> None:
    files = {"postgresql.conf": "max_connections = 100\nmax_connections = '40'\t# (change requires restart)\n"}
    tree, _ = written(project(tmp_path, "image: php", files, "image: postgres" + more))
    assert tree["stores"]["db"]["postgres"]["max_connections"] == expected


def test_the_connection_limit_of_mysql(tmp_path) -> None:
    files = {"my.cnf": f"[client]\npassword={SECRET}\n[mysqld]\nmax-connections=40\nmysqlx_max_connections=7\n"}
    tree, _ = written(project(tmp_path, "image: php", files, "image: mariadb"))
    assert tree["services"]["db"]["concurrency"] == {"threads": {"workers": 40, "queue": 0}}


@pytest.mark.parametrize(
    "web, files, expected",
    [
        ("image: gitea/gitea", {}, "go-database-sql: {max_idle: 2}"),
        (
            "image: gitea/gitea, volumes: ['./d:/data']",
            {"d/gitea/conf/app.ini": INI},
            "go-database-sql: {max_connections: 20, max_idle: 5}",
        ),
        (
            "image: gitea/gitea, environment: [GITEA__database__MAX_OPEN_CONNS=0]",
            {"app.ini": INI},
            "go-database-sql: {max_idle: 5}",
        ),
        ("image: shop, command: api --db-max-open-conns 8", {}, "tcp: {max_connections: 8, max_idle: 8}"),
        (
            "image: openjdk",
            {"application.yml": "spring.datasource.hikari: {maximumPoolSize: 8, minimum-idle: 3}"},
            "tcp: {max_connections: 8, max_idle: 8, min_connections: 3}",
        ),
    ],
)
def test_pools(tmp_path, web: str, files: dict[str, str], expected: str) -> None:
    tree, _ = written(project(tmp_path, web, files))
    assert tree["services"]["web"]["calls"]["db"]["transport"] == yaml.safe_load(expected)
    assert ("accept_cpu" in tree["stores"]["db"]["postgres"]) == expected.startswith("go")


def test_invalid_yaml_is_reported(tmp_path) -> None:
    _, text = written(project(tmp_path, "image: openjdk", {"application.yml": f"server:\n\tkey: {SECRET}\n"}))
    assert "application.yml is not valid YAML" in text
