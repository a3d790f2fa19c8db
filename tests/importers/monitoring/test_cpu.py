"""CPU counters reach the service that used the CPU, and tell the cores of a single machine."""

import json
from pathlib import Path

import pytest

from sim.importers.fitting.inputs.sources import read_sources
from sim.importers.known import SystemFacts

COMPOSE = "services: {web: {image: x}, db: {image: postgres}, cache: {image: redis}}"
CADVISOR = "container_cpu_usage_seconds_total"
Counter = tuple[str, dict[str, str]]


def known(folder: Path, *counters: Counter, values: tuple[float, ...] = (0.0, 1.0, 4.0)) -> SystemFacts:
    """Return what is known from counters with these values at intervals of 5 s."""
    samples = [[1e9 + 5 * step, str(value)] for step, value in enumerate(values)]
    counters += (("http_requests_total", {"job": "web"}),)
    result = [{"metric": {"__name__": name, **labels}, "values": samples} for name, labels in counters]
    (folder / "metrics.json").write_text(json.dumps({"data": {"resultType": "matrix", "result": result}}))
    (folder / "compose.yaml").write_text(COMPOSE)
    return read_sources([folder]).known[-1]


@pytest.mark.parametrize(
    "counter, service",
    [
        ((CADVISOR, {"name": "my-shop-db-1"}), "db"),
        ((CADVISOR, {"name": "shop_db_1"}), "db"),
        ((CADVISOR, {"name": "x", "container_label_com_docker_compose_service": "db"}), "db"),
        (("namedprocess_namegroup_cpu_seconds_total", {"groupname": "postgres", "job": "processes"}), "db"),
        (("container_cpu_time_seconds_total", {"k8s_pod_name": "db-0", "k8s_container_name": "postgres"}), "db"),
        (("container.cpu.time", {"container.name": "shop-db-1"}), "db"),
        (("process_cpu_time_seconds_total", {"service_name": "web", "cpu_mode": "user"}), "web"),
        (("redis_cpu_user_seconds_total", {"job": "redis"}), "cache"),
    ],
)
def test_cpu_usage_is_attributed_to_its_service(counter: Counter, service: str, tmp_path: Path) -> None:
    found = known(tmp_path, counter)
    assert {name: fact.value for name, fact in found.busy_cores.items()} == {service: 0.4}
    times_s, busy_cores = found.cpu_series[service]
    assert (times_s - 1e9).tolist() == [0, 5, 10] and busy_cores.tolist() == pytest.approx([0.2, 0.6])


@pytest.mark.parametrize(
    "counters",
    [
        [("process_cpu_seconds_total", {"job": "postgres"})],
        [("process_cpu_seconds_total", {"job": "db", "instance": "watcher:9187"})],
        [(name, {"job": "db", "instance": "watcher:80"}) for name in ("process_cpu_seconds_total", "pg_up")],
        [("process_cpu_time_seconds_total", {"service_name": "web", "state": "wait"})],
    ],
)
def test_exporters_and_waiting_are_not_the_cpu_of_a_server(counters: list[Counter], tmp_path: Path) -> None:
    assert not known(tmp_path, *counters).busy_cores


def test_two_samples_give_a_mean_but_no_series(tmp_path: Path) -> None:
    found = known(tmp_path, ("process_cpu_seconds_total", {"job": "web"}), values=(0.0, 1.0))
    assert found.busy_cores["web"].value == 0.2 and not found.cpu_series


def test_cores_are_counted_only_for_a_single_machine(tmp_path: Path) -> None:
    cores = [("node_cpu_seconds_total", {"instance": "a", "cpu": cpu, "mode": mode}) for cpu in "01" for mode in "xy"]
    assert known(tmp_path, *cores).machine_cores.value == 2
    assert known(tmp_path, ("machine_cpu_cores", {"instance": "a"})).machine_cores.value == 4
    assert known(tmp_path, *cores, ("node_cpu_seconds_total", {"instance": "b", "cpu": "0"})).machine_cores is None
