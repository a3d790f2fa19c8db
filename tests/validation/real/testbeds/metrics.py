"""Scrape the servers as Prometheus would, and write the samples as the result of a range query."""

import asyncio
import gzip
import json
import time
from collections import defaultdict
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

from sim.importers.monitoring.series import parse_exposition
from tests.validation.real.testbeds.servers import LOOPBACK, Servers

INTERVAL_S = 5.0


class Scraper:
    """Collects each application's /metrics, and the CPU time of each server in place of cAdvisor."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.scrapes: list[tuple[float, dict[str, str], str]] = []

    async def run(self, length_s: float) -> None:
        origin_s = time.monotonic()
        for step in range(int(length_s / INTERVAL_S) + 1):
            await asyncio.sleep(origin_s + step * INTERVAL_S - time.monotonic())
            await asyncio.to_thread(self._scrape)

    def _scrape(self) -> None:
        now_s = round(time.time(), 3)
        for name, cpu_s in self.servers.cpu_s().items():
            labels = {"job": "cadvisor", "instance": "cadvisor:8080", "name": f"testbed-{name}-1"}
            labels["container_label_com_docker_compose_service"] = name
            self.scrapes.append((now_s, labels, f"container_cpu_usage_seconds_total {cpu_s}\n"))
        for server in self.servers.running:
            if server.has_metrics:
                with closing(HTTPConnection(LOOPBACK, server.port, timeout=30.0)) as connection:
                    connection.request("GET", "/metrics")
                    text = connection.getresponse().read().decode()
                self.scrapes.append((now_s, {"job": server.name, "instance": f"{server.name}:{server.port}"}, text))

    def write(self, file: Path) -> None:
        samples: dict[tuple[tuple[str, str], ...], list[tuple[float, str]]] = defaultdict(list)
        for time_s, target, text in self.scrapes:
            for series in parse_exposition(text, target["job"], is_wanted=bool):
                labels = {"__name__": series.name} | series.labels | target
                samples[tuple(labels.items())].append((time_s, repr(series.last)))
        result = [{"metric": dict(labels), "values": values} for labels, values in samples.items()]
        answer = {"status": "success", "data": {"resultType": "matrix", "result": result}}
        file.write_bytes(gzip.compress(json.dumps(answer).encode(), mtime=0))
