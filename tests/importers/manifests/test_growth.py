"""The work of reading a deployment grows linearly with its services. It is counted in function calls."""

import cProfile
import json
import pstats
from functools import partial
from pathlib import Path

import pytest

from benchmarks.manifests import SERVICE, WORKLOAD
from sim.importers.fitting.description import FitOptions, describe_metrics
from sim.importers.fitting.inputs.sources import read_sources

pytestmark = pytest.mark.slow

STORES = "kv: {image: redis}, db: {image: postgres}"


def compose(line: str, folder: Path, count: int) -> Path:
    services = [STORES, *(line.format(n=n) for n in range(1, count))]
    (folder / "compose.yaml").write_text(f"services: {{{', '.join(services)}}}")
    return folder / "compose.yaml"


def kubernetes(variables: str, folder: Path, count: int) -> Path:
    text = f"{WORKLOAD}---\n{SERVICE}"
    documents = (text.replace("NAME", f"s{n}").replace("CALLS", variables.format(n=n)) for n in range(1, count))
    (folder / "all.yaml").write_text("---\n".join(documents))
    return folder / "all.yaml"


def ecs(folder: Path, count: int) -> Path:
    for n in range(1, count):
        container = {"name": f"s{n}", "image": f"s{n}", "portMappings": [{"containerPort": 80}]}
        container["environment"] = [{"name": "A_URL", "value": f"http://s{n}0"}]
        (folder / f"s{n}.json").write_text(json.dumps({"family": f"s{n}", "containerDefinitions": [container]}))
    return folder


def procfile(folder: Path, count: int) -> Path:
    (folder / "Procfile").write_text("web: gunicorn app\n" + "".join(f"w{n}: rq worker\n" for n in range(1, count)))
    return folder / "Procfile"


def with_sources(prefix: str, write, folder: Path, count: int) -> Path:
    for n in range(1, count):
        (source := folder / "services" / f"{prefix}{n}").mkdir(parents=True)
        (source / "Dockerfile").write_text('FROM node:22\nCMD ["node", "index.js"]\n')
        (source / "package.json").write_text('{"dependencies": {"express": "5", "pg": "8"}}')
        (source / "index.js").write_text(f'fetch(process.env.NEXT_URL || "http://s{n}0:80/api");\n')
    return write(folder, count)


DEPLOYMENTS = {
    "tree": partial(
        compose,
        "s{n}: {{image: x{n}, environment: {{A_URL: 'http://s{n}0', B_URL: 'http://s{n}1', DB_URL: '${{X}}'}}}}",
    ),
    "one-image": partial(
        compose, "s{n}: {{image: x, ports: [80], depends_on: [s1]}}, w{n}: {{image: x, command: rq worker}}"
    ),
    "one-queue": partial(
        compose,
        "s{n}: {{image: x{n}, ports: [80], links: [kv]}}, w{n}: {{image: x{n}, command: rq worker, links: [kv]}}",
    ),
    "own-databases": partial(
        compose, "s{n}: {{image: x{n}, environment: {{DB_HOST: s{n}-db}}}}, s{n}-db: {{image: postgres}}"
    ),
    "builds": partial(with_sources, "s", partial(compose, "s{n}: {{build: services/s{n}}}")),
    "images-with-sources": partial(with_sources, "s", partial(compose, "s{n}: {{image: shop/s{n}}}")),
    "unrelated-sources": partial(with_sources, "other", partial(kubernetes, "")),
    "kubernetes": partial(kubernetes, "{{name: A_ADDR, value: 's{n}0:80'}}, {{name: DB_HOST, value: db{n}.example}}"),
    "kubernetes-with-sources": partial(with_sources, "s", partial(kubernetes, "")),
    "ecs": ecs,
    "procfile": procfile,
}


@pytest.mark.parametrize("name,services", [("tree", 10), *((name, 40) for name in DEPLOYMENTS)])
def test_ten_times_the_services_cost_at_most_twelve_times_the_work(tmp_path, name: str, services: int) -> None:
    def function_calls(count: int) -> int:
        (folder := tmp_path / str(count)).mkdir()
        source = DEPLOYMENTS[name](folder, count)
        with cProfile.Profile() as profile:
            known = read_sources([source]).known
            describe_metrics(known, FitOptions("x")).service_rows()
        assert sum(len(facts.parts) for facts in known) >= count - 1
        return pstats.Stats(profile).total_calls

    function_calls(3)  # fills the caches
    assert function_calls(10 * services) < 12 * function_calls(services)
