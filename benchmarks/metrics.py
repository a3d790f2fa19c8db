"""`python -m benchmarks.metrics`: the CPU time and memory of reading 10,000 and 100,000 Prometheus series."""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.fit import measured

NAME = "http_request_duration_seconds"
BUCKETS = {"0.01": 0.1, "0.05": 0.6, "0.1": 0.9, "0.5": 1.0, "+Inf": 1.0}
SERVICES, ROUTES = "abcdefghij", "abcde"
START_S = 1_790_000_000
READ = (
    "import sys; from sim.importers.fitting.inputs.sources import read_sources; assert read_sources(sys.argv[1:]).known"
)


def histograms(series: int) -> Iterator[tuple[str, dict[str, str], float]]:
    """Yield the name, the labels and the increase per minute of each series."""
    for number in range(series // (len(BUCKETS) + 2)):
        instance, service = divmod(number // len(ROUTES), len(SERVICES))
        labels = {"job": f"{SERVICES[service]}-api", "instance": f"pod{instance}", "route": f"/{ROUTES[number % 5]}"}
        yield from ((f"{NAME}_bucket", labels | {"le": bound}, 100 * share) for bound, share in BUCKETS.items())
        yield from ((f"{NAME}_sum", labels, 5.0), (f"{NAME}_count", labels, 100.0))


def write_scrape(file: Path, series: int, minute: int) -> Path:
    with file.open("w") as stream:
        for name, labels, increase in histograms(series):
            text = ",".join(f'{key}="{value}"' for key, value in labels.items())
            stream.write(f"{name}{{{text}}} {increase * minute:g}\n")
    os.utime(file, (START_S + 60 * minute,) * 2)
    return file


def write_query_result(file: Path, series: int) -> Path:
    result = [
        {"metric": {"__name__": name} | labels, "values": [[START_S + 60 * n, f"{increase * n:g}"] for n in range(5)]}
        for name, labels, increase in histograms(series)
    ]
    file.write_text(json.dumps({"status": "success", "data": {"resultType": "matrix", "result": result}}))
    return file


def main() -> None:
    with TemporaryDirectory() as name:
        for series in (10_000, 100_000):
            scrapes = [write_scrape(Path(name, f"scrape{minute}.prom"), series, minute) for minute in (1, 2)]
            query = [write_query_result(Path(name, "query.json"), series)]
            for kind, files in (("one scrape", scrapes[:1]), ("two scrapes", scrapes), ("a range query", query)):
                time_s, memory = measured("-c", READ, *files)
                print(f"{series:,} series in {kind}: {time_s:.1f} s, {memory:.0f} MB")


if __name__ == "__main__":
    main()
