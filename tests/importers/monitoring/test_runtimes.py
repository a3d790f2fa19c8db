"""Metrics identify the runtime of a service whose image does not."""

import json
from pathlib import Path

import pytest

import sim
from sim.importers.fitting.inputs.joining import join_sources
from sim.importers.fitting.inputs.sources import read_sources
from sim.scenario.analysis import saturation_range
from tests.importers.monitoring.test_server import prometheus, serving

REQUESTS, CPU = "http_request_duration_seconds", "process_cpu_seconds_total"
WEB = "image: acme/web, cpus: 4, ports: ['80:80']"


def write(folder: Path, *gauges: str, labels: str = 'job="web"', service: str = WEB, per_s: int = 20) -> list[Path]:
    """Write metrics of requests with 10 ms of CPU time."""
    rates = {f"{REQUESTS}_count": per_s, f"{REQUESTS}_sum": 0.012 * per_s, CPU: 0.01 * per_s}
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
        (["go_goroutines", "pushgateway_build_info"], ""),
        (['go_goroutines{job="web",instance="sidecar:81"}'], ""),
        (['go_goroutines{job="other"}'], ""),
    ],
)
def test_only_a_gauge_of_the_service_itself_counts(gauges: list[str], expected: str, labels: str, tmp_path: Path):
    assert language(write(tmp_path, *gauges, labels=labels)) == expected


def test_the_command_takes_precedence(tmp_path: Path) -> None:
    assert language(write(tmp_path, "go_goroutines", service=f"{WEB}, command: gunicorn app")) == "python"


@pytest.mark.parametrize(
    "gauge, per_s, cores", [("nodejs_version_info", 20, 1), ("nodejs_version_info", 120, 2), ("go_goroutines", 20, 4)]
)
def test_the_range_covers_the_fewest_node_processes(gauge: str, per_s: int, cores: int, tmp_path: Path) -> None:
    scenario = sim.fit(write(tmp_path, gauge, per_s=per_s)).scenario
    assert saturation_range(scenario).value == pytest.approx(4 / 0.01, rel=0.25)
    assert max(per_s, 0.6 * cores / 0.01) < saturation_range(scenario).low <= cores / 0.01


def test_an_event_loop_without_a_cpu_counter_carries_its_recorded_load(tmp_path: Path) -> None:
    files = write(tmp_path, service=f"{WEB}, command: node a.js", per_s=500)
    (tmp_path / "metrics.prom").write_text(
        (tmp_path / "metrics.prom").read_text("utf-8").replace(CPU, "unrelated"), "utf-8"
    )
    saturation = sim.fit(files).saturation
    assert 500 < saturation.low < saturation.value < saturation.high


def test_a_second_counter_in_the_same_file_does_not_scale_the_first(tmp_path: Path) -> None:
    files = write(tmp_path)
    with (tmp_path / "metrics.prom").open("a") as file:
        file.write(f"{CPU} 1 {10**12}\n{CPU} 1.6 {10**12 + 600_000}\n")
    assert sim.fit(files).saturation.value == pytest.approx(4 / 0.01, rel=0.05)


def test_a_server_is_asked_for_the_gauges() -> None:
    def answer(path: str, given: dict[str, str]) -> tuple[int, str]:
        document = json.loads(prometheus(path, given)[1])
        if path.endswith("/values"):
            document["data"].append("go_goroutines")
        elif "go_goroutines" in given["query"]:
            document["data"]["result"] = [
                {"metric": {"__name__": "go_goroutines", "job": "api", "instance": "a"}, "value": [0, "1"]}
            ]
        return 200, json.dumps(document)

    with serving(answer) as (address, _):
        assert join_sources(read_sources([address]).known, (), {}).parts["api"].server.language == "go"


def test_a_sidecar_with_its_own_cpu_counter_does_not_decide(tmp_path: Path) -> None:
    sidecar = '{job="web",instance="sidecar:81"}'
    assert language(write(tmp_path, f"go_goroutines{sidecar}", f"{CPU}{sidecar}")) == ""
