"""Small access logs and CPU counters with known contents."""

import json
from datetime import UTC, datetime

import numpy as np

START_S = 1_750_000_000


def log(arrivals_s, latencies_s, targets="/") -> str:
    def line(at_s, latency_s, target) -> str:
        time = datetime.fromtimestamp(START_S + at_s + latency_s, UTC).strftime("%d/%b/%Y:%H:%M:%S +0000")
        return f'10.0.0.1 - - [{time}] "GET {target} HTTP/1.1" 200 1 "-" "-" {latency_s:.3f}\n'

    return "".join(map(line, *np.broadcast_arrays(arrivals_s, latencies_s, targets), strict=True))


def counter(busy_cores, service="web") -> str:
    """Return a container's counter with this usage in each period of 10 s."""
    labels = {"__name__": "container_cpu_usage_seconds_total", "container_label_com_docker_compose_service": service}
    values = [[START_S + 10 * n, str(10 * total)] for n, total in enumerate(np.cumsum([0, *busy_cores]))]
    return json.dumps({"data": {"resultType": "matrix", "result": [{"metric": labels, "values": values}]}})


def write(folder, files):
    for name, text in files.items():
        (folder / name).write_text(text, "utf-8")
    return folder
