"""Processes, replicas and machines are told apart by resource attributes, manifests and behaviour."""

import json

import pytest

import sim
from tests.importers.fitting.recorded import otlp, simulated, tree

WORK = "concurrency: {threads: {workers: 4}}, cpu: {lognormal: {mean: 20ms, cv: 0.5}}"
TRAFFIC = "traffic: {users: {to: web, balance: random, arrivals: poisson(20/s)}}"
ONE_CORE = f"nodes: {{h: {{}}}}\nservices: {{web: {{nodes: h, instances: 2, {WORK}}}}}\n{TRAFFIC}"
OWN_CORES = f"services: {{web: {{cores: 1, instances: 2, {WORK}}}}}\n{TRAFFIC}"
COMPOSE = 'services: {web: {image: me/web, ports: ["80:80"], command: "gunicorn app -w %d --threads 4", scale: %d}}'


def fitted(folder, text: str, attributes: dict[str, str], compose: str = ""):
    """`{}` in an attribute stands for the process."""
    message = otlp(span for span in simulated(text) if span.service == "web")
    for number, batch in enumerate(message["resourceSpans"]):
        more = [{"key": key, "value": {"stringValue": value.format(number)}} for key, value in attributes.items()]
        batch["resource"]["attributes"] += more
    (folder / "traces.json").write_text(json.dumps(message))
    if compose:
        (folder / "compose.yaml").write_text(compose, "utf-8")
    return sim.fit(folder)


PYTHON, JAVA = ({"telemetry.sdk.language": language} for language in ("python", "java"))


@pytest.mark.parametrize(
    "text, attributes, compose, instances, per_s",
    [
        pytest.param(ONE_CORE, PYTHON, "", 1, 50, id="forked workers that slow each other"),
        pytest.param(OWN_CORES, PYTHON, "", 2, 100, id="processes that do not"),
        pytest.param(ONE_CORE, JAVA | {"container.id": "c"}, "", 1, 50, id="one container"),
        pytest.param(ONE_CORE, JAVA | {"host.name": "h"}, "", 2, 50, id="replicas on one machine"),
        pytest.param(OWN_CORES, PYTHON, COMPOSE % (2, 1), 1, 100, id="workers of a manifest with a core each"),
        pytest.param(OWN_CORES, PYTHON, COMPOSE % (1, 2), 2, 100, id="replicas of a manifest"),
    ],
)
def test_instances_and_capacity(tmp_path, text, attributes, compose: str, instances: int, per_s: float) -> None:
    found = fitted(tmp_path, text, attributes, compose)
    assert int(tree(found)["services"]["web"].get("instances", 1)) == instances
    assert found.saturation.value == pytest.approx(per_s, rel=0.2) and not found.warnings
