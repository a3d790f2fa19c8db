"""The command behind an image or a start script sets the concurrency, on each platform."""

import json
from pathlib import Path

import pytest

from sim.core.confinement import confined
from sim.importers.fitting.inputs.sources import read_sources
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
        {"Dockerfile": "FROM python AS run\nCMD gunicorn -w 8\nFROM run AS dev\nCMD flask run"},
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


def test_a_guessed_limit_has_a_range_and_yields_to_measurements(tmp_path) -> None:
    workload(tmp_path, {"Dockerfile": DOCKERFILE, "load.csv": "rate,p50_ms\n50,100\n200,104\n"})
    unknown = Fitted(tmp_path / "k8s/app.yaml").tree["unknowns"]["services.cart.concurrency"]
    assert unknown["optimistic"] == {"threads": {"workers": 48}}
    (known,) = read_sources([tmp_path / "k8s/app.yaml", tmp_path / "cart/load.csv"]).known
    assert workers(known.parts["cart"]) is None and known.parts["cart"].server.processes is None
    assert "in favour of the measurements" in " ".join(known.notes)


def test_an_image_tag_selects_the_dockerfile(tmp_path) -> None:
    files = {"Dockerfile": DOCKERFILE, "Dockerfile.jobs": "FROM python\nCMD celery worker -c 8"}
    part = workload(tmp_path, files, image="shop/cart:jobs")
    assert workers(part) == (8, Basis.GUESSED) and part.consumer.program.basis == Basis.GUESSED


def test_a_compose_image_gets_its_dockerfile_unless_it_is_a_worker(tmp_path) -> None:
    project(tmp_path, "cart: {image: shop/cart}, worker: {image: shop/cart}", {"cart/Dockerfile": DOCKERFILE})
    parts = read_sources([tmp_path / "compose.yaml"]).known[0].parts
    assert workers(parts["cart"]) == (3, Basis.GUESSED) and parts["worker"].consumer


@pytest.mark.parametrize(
    "keys, script, expected",
    [
        ("", 'export N=8\nexec "$@"', 8),
        ("command: [sh, -c, 'migrate && gunicorn app']", 'export WEB_CONCURRENCY=8\nexec "$@"', 8),
        ("", '. "$(dirname "$0")/sizes"\ngunicorn -w $N', 8),
        ("", "cd bin\ngunicorn app", 8),
        ("", 'N=8\n[ "${MODE:-dev}" = dev ] && N=2\ngunicorn -w $N', 2),
        ("env_file: missing", 'N=8\n[ "${MODE:-dev}" = dev ] && N=2\ngunicorn -w $N', None),
    ],
)
def test_an_entry_point_prepares_its_command(tmp_path, keys, script, expected) -> None:
    files = {"Dockerfile": 'FROM python\nENTRYPOINT ["bin/up.sh"]\nCMD gunicorn -w ${N:-2}', "bin/up.sh": script}
    files |= {"sizes": "N=1", "bin/sizes": "N=8", "bin/gunicorn.conf.py": "workers = 8"}
    web = project(tmp_path, f"web: {{build: ., {keys}}}", files).services["web"]
    assert web.get("concurrency") == (expected and {"threads": {"workers": expected}})


@pytest.mark.parametrize("version, threads", [("5.1.3", 25), ("5.2.0", 10), ("6.5.12", 10), ("7.0.0", 5)])
def test_sidekiq_has_the_default_of_its_version(tmp_path, version, threads) -> None:
    write_files(
        tmp_path, {"Procfile": "web: puma\njobs: sidekiq", "Gemfile.lock": f"  specs:\n    sidekiq ({version})"}
    )
    assert Fitted(tmp_path / "Procfile").services["jobs"]["concurrency"] == {"threads": {"workers": threads}}


def measured_cart(folder: Path, keys: str, files: dict[str, str]) -> SystemPart:
    project(folder, f"cart: {{image: shop/cart, {keys}}}", files | {"load.csv": "rate,p50_ms\n50,100\n200,104\n"})
    return read_sources([folder / "compose.yaml", folder / "load.csv"]).known[0].parts["cart"]


@pytest.mark.parametrize(
    "keys, files",
    [
        ("command: sh -c 'gunicorn -w $$N', environment: {N: 6}", {}),
        ("command: gunicorn -c /g.py, volumes: ['./g.py:/g.py']", {"g.py": "workers = 6"}),
        ("command: /up.sh, volumes: ['./up.sh:/up.sh']", {"up.sh": "gunicorn -w 6"}),
        ("volumes: ['./www.conf:/usr/local/etc/php-fpm.d/www.conf']", {"www.conf": "[www]\npm.max_children = 6"}),
    ],
)
def test_a_nearby_dockerfile_does_not_make_declared_limits_guesses(tmp_path, keys, files) -> None:
    part = measured_cart(tmp_path, keys, files | {"cart/Dockerfile": "FROM debian"})
    assert workers(part) == (6, Basis.CONFIGURED)


@pytest.mark.parametrize(
    "command, settings, processes",
    [
        ("gunicorn app", "workers = 8", None),
        ("gunicorn app", "workers = cpu_count()", None),
        ("gunicorn -w 2 app", "threads = 8", 2),
        ("gunicorn -w 2 app", "worker_class = 'gevent'", 2),
    ],
)
def test_a_default_that_the_image_contradicts_is_not_restored(tmp_path, command, settings, processes) -> None:
    files = {"cart/Dockerfile": "FROM python", "cart/gunicorn.conf.py": settings}
    part = measured_cart(tmp_path, f"command: {command}", files)
    assert workers(part) is None and (part.server.processes and part.server.processes.value) == processes


@pytest.mark.parametrize("last", ["celery worker -c 7", "celery beat", "python manage.py migrate"])
def test_a_later_stage_does_not_make_a_server_a_background_job(tmp_path, last) -> None:
    part = workload(tmp_path, {"Dockerfile": f"FROM python AS a\nCMD gunicorn -w 8\nFROM a AS b\nCMD {last}"})
    assert workers(part) == (8, Basis.GUESSED) and not part.consumer and not part.background


def test_an_image_does_not_get_the_dockerfile_of_another_service(tmp_path) -> None:
    services = "backend: {build: backend, ports: [80]}, server: {image: vendor/login, ports: [81]}"
    assert "concurrency" not in project(tmp_path, services, {"backend/Dockerfile": DOCKERFILE}).services["server"]
    images = {"backend": "shop/main", "api": "shop/main", "server": "vendor/login"}
    task = {"family": "shop", "containerDefinitions": [{"name": name, "image": images[name]} for name in images]}
    write_files(tmp_path, {"ecs/task.json": json.dumps(task)})
    parts = read_sources([tmp_path / "ecs/task.json"]).known[0].parts
    assert [name for name in images if workers(parts[name])] == ["backend", "api"]


def test_a_back_end_gets_the_usual_folder_if_no_other_service_has_it(tmp_path) -> None:
    api = project(tmp_path, "api: {image: shop/main}", {"backend/Dockerfile": DOCKERFILE}).services["api"]
    assert api["concurrency"] == {"threads": {"workers": 3}}


def test_a_base_stage_with_a_port_is_not_a_server(tmp_path) -> None:
    text = "FROM python AS a\nEXPOSE 9100\nCMD bash\nFROM a AS b\nCMD celery worker -c 7"
    assert workers(workload(tmp_path, {"Dockerfile": text})) == (7, Basis.GUESSED)


@pytest.mark.parametrize("image, expected", [("shop/main:2", [3, 7]), ("vendor/other", [None, None])])
def test_the_workloads_of_the_only_image_share_the_only_dockerfile(tmp_path, image, expected) -> None:
    containers = [{"name": "site", "image": "shop/main"}, {"name": "mail", "image": image, "command": ["jobs"]}]
    files = {"Dockerfile": 'FROM python\nENTRYPOINT ["/roles"]\nCMD ["web"]', "roles": ROLES, "requirements.txt": ""}
    write_files(tmp_path, files | {"ecs/task.json": json.dumps({"family": "shop", "containerDefinitions": containers})})
    parts = read_sources([tmp_path / "ecs/task.json"]).known[0].parts.values()
    assert [workers(part) for part in parts] == [count and (count, Basis.GUESSED) for count in expected]
