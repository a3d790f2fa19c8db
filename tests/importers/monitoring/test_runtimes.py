"""Metrics identify the runtime of a service whose image does not."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import sim
from sim.importers.fitting._inputs.joining import join_sources
from sim.importers.fitting._inputs.sources import read_sources
from tests.importers.monitoring.test_server import prometheus, serving

REQUESTS, CPU = "http_request_duration_seconds", "process_cpu_seconds_total"
WEB = "image: acme/web, cpus: 4, ports: ['80:80']"


def write(folder: Path, *gauges: str, labels: str = 'job="web"', service: str = WEB) -> list[Path]:
    """Write metrics of 20 requests a second, each with 10 ms of CPU time."""
    rates = {f"{REQUESTS}_count": 20, f"{REQUESTS}_sum": 0.24, CPU: 0.2}
    rates = {f"{name}{{{labels}}}": rate for name, rate in rates.items()}
    rates |= {name if "{" in name else f"{name}{{{labels}}}": 0 for name in gauges}
    lines = [f"{name} {1 + rate * at} {(10**9 + at) * 1000}\n" for at in (0, 600) for name, rate in rates.items()]
    (folder / "metrics.prom").write_text("".join(lines))
    (folder / "compose.yaml").write_text(f"services: {{web: {{{service}}}}}")
    return [folder]


def language(files: list[Path]) -> str:
    return join_sources(read_sources(files).known, (), {}).parts["web"].server.language


@pytest.mark.parametrize("labels", ['job="web"', "", 'job="kubernetes-pods",pod="web-0"'])
@pytest.mark.parametrize(
    "gauges, expected",
    [
        (["go_goroutines"], "go"),
        (["jvm_memory_used_bytes", "jvm_memory_bytes_used"], "java"),
        (["nodejs_version_info"], "nodejs"),
        (["python_info"], "python"),
        (["go_goroutines", "python_info"], ""),
        (["go_goroutines", "statsd_exporter_build_info"], ""),
        (["go_goroutines", "traefik_service_requests_total"], ""),
        (['go_goroutines{job="other"}'], ""),
    ],
)
def test_only_a_gauge_of_the_service_itself_counts(gauges: list[str], expected: str, labels: str, tmp_path: Path):
    assert language(write(tmp_path, *gauges, labels=labels)) == expected


def test_the_command_takes_precedence(tmp_path: Path) -> None:
    assert language(write(tmp_path, "go_goroutines", service=f"{WEB}, command: gunicorn app")) == "python"


@pytest.mark.parametrize("gauge, cores", [("nodejs_version_info", 1), ("go_goroutines", 4)])
def test_a_node_process_saturates_one_of_its_cores(gauge: str, cores: int, tmp_path: Path) -> None:
    fitted = sim.fit(write(tmp_path, gauge))
    assert fitted.saturation.value == pytest.approx(cores / 0.01, rel=0.25)
    assert any("assumed to use one core" in note for note in fitted.notes) == (cores == 1)


def test_a_server_is_asked_for_the_gauges() -> None:
    def answer(path: str, given: dict[str, str]) -> tuple[int, str]:
        document = json.loads(prometheus(path, given)[1])
        if path.endswith("/values"):
            document["data"].append("go_goroutines")
        elif "go_goroutines" in given["query"]:
            document["data"]["result"] = [{"metric": {"__name__": "go_goroutines", "job": "api"}, "value": [0, "1"]}]
        return 200, json.dumps(document)

    with serving(answer) as (address, _):
        assert join_sources(read_sources([address]).known, (), {}).parts["api"].server.language == "go"
