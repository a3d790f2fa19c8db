"""The command behind an image or a start script sets the concurrency, on each platform."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from sim.core._confinement import confined
from sim.importers.fitting._inputs.sources import read_sources
from sim.importers.known import Basis, SystemPart
from tests.importers.manifests.test_platforms import Fitted, project, write_files

DOCKERFILE = 'FROM python\nENV DB_HOST=elsewhere\nENTRYPOINT ["gunicorn"]\nCMD ["-w", "3", "app"]'
ROLES = '#!/bin/sh\ncase "$1" in\nweb) exec gunicorn -w 3 app;;\njobs) exec celery worker -c 7;;\nesac\nexec "$@"'


def workload(folder: Path, files: dict[str, str], **container) -> SystemPart:
    spec = {"template": {"spec": {"containers": [{"name": "cart", "image": "shop/cart"} | container]}}}
    manifest = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "cart"}, "spec": spec}
    write_files(
        folder, {"k8s/app.yaml": json.dumps(manifest), **{f"cart/{name}": text for name, text in files.items()}}
    )
    (part,) = read_sources([folder / "k8s/app.yaml"]).known[0].parts.values()
    return part


def workers(part: SystemPart) -> tuple[int, Basis] | None:
    fact = part.keys.get("concurrency")
    return fact and (fact.value["threads"]["workers"], fact.basis)


@pytest.mark.parametrize(
    "container, expected",
    [
        ({}, (3, Basis.GUESSED)),
        ({"args": ["-w", "5", "app"]}, (5, Basis.GUESSED)),
        ({"command": ["gunicorn", "-w", "2"]}, (2, Basis.CONFIGURED)),
        ({"command": ["python", "app.py"]}, None),
        ({"image": "python:3.12"}, None),
    ],
)
def test_a_pod_overrides_its_dockerfile(tmp_path, container, expected) -> None:
    assert workers(workload(tmp_path, {"Dockerfile": DOCKERFILE}, **container)) == expected


@pytest.mark.parametrize(
    "files",
    [
        {"Dockerfile": DOCKERFILE, "Dockerfile.prod": "FROM python\nCMD gunicorn -w 8"},
        {"Dockerfile": "FROM python AS prod\nCMD gunicorn -w 8\nFROM prod AS dev\nCMD flask run"},
        {"Dockerfile": "FROM python\nCMD gunicorn app", "gunicorn.conf.py": "workers = 8"},
        {"Dockerfile": "FROM python\nENV N=8\nCOPY bin/run /up\nCMD /up", "bin/run": "#!/bin/sh\ngunicorn -w $N"},
    ],
)
def test_a_pod_gets_the_production_build_with_its_files(tmp_path, files) -> None:
    assert workers(workload(tmp_path, files)) == (8, Basis.GUESSED)


def test_a_dockerfile_outside_the_allowed_folder_is_not_read(tmp_path) -> None:
    with confined(tmp_path / "k8s"):
        assert workers(workload(tmp_path, {"Dockerfile": DOCKERFILE})) is None


def test_a_count_from_the_cpu_limit_is_rounded_up(tmp_path) -> None:
    env = [{"name": "GOMAXPROCS", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}}]
    part = workload(tmp_path, {}, env=env, resources={"limits": {"cpu": "2100m"}})
    assert part.keys["scheduler"].value == {"go": {"gomaxprocs": 3}} and not part.unknown_settings
    assert workload(tmp_path, {}, env=env).unknown_settings


def test_an_ecs_container_gets_the_command_of_its_dockerfile(tmp_path) -> None:
    task = {"family": "shop", "containerDefinitions": [{"name": "cart", "image": "shop/cart"}]}
    write_files(tmp_path, {"ecs/task.json": json.dumps(task), "cart/Dockerfile": DOCKERFILE})
    fitted = Fitted(tmp_path / "ecs/task.json")
    assert fitted.services["cart"]["concurrency"] == {"threads": {"workers": 3}}
    assert "if its image is built from there" in fitted.text


def test_one_entry_point_starts_each_role(tmp_path) -> None:
    services = (
        "a: {build: ., command: web, ports: [80], links: [kv]}, b: {build: ., command: jobs, links: [kv]}, "
        "c: {build: ., command: /start, ports: [81], volumes: ['./local:/start']}, kv: {image: redis}"
    )
    files = {"Dockerfile": 'FROM python\nCOPY roles start /\nENTRYPOINT ["/roles"]', "roles": ROLES}
    files |= {"start": "#!/bin/sh\ngunicorn -w 9", "local": "#!/bin/sh\n. ./sizes\ngunicorn -w $N", "sizes": "N=2"}
    fitted = project(tmp_path, services, files)
    assert [fitted.services[name]["concurrency"]["threads"]["workers"] for name in "abc"] == [3, 7, 2]
    assert list(fitted.publishers) == ["b"]


def test_a_procfile_runs_a_script(tmp_path) -> None:
    write_files(tmp_path, {"Procfile": "web: bin/start web", "bin/start": ROLES})
    assert Fitted(tmp_path / "Procfile").services["web"]["concurrency"] == {"threads": {"workers": 3}}
