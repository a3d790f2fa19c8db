"""Real systems that were recorded at a low load and then measured at higher ones.

README.md describes them.
"""

import csv
import json
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple
from zlib import crc32

import pyarrow as pa

import sim
from sim.importers.fitting.fit import Fit
from sim.scenario.analysis import explain

DATA = Path(__file__).parent / "data"
INPUTS = {
    "all files": ("traces*", "metrics*", "compose*", "access*"),
    "traces": ("traces*",),
    "traces + Compose": ("traces*", "compose*"),
    "traces + metrics": ("traces*", "metrics*"),
    "metrics + Compose": ("metrics*", "compose*"),
    "metrics": ("metrics*",),
    "10 % of traces": ("traces*",),
    "10 % + metrics + Compose": ("traces*", "metrics*", "compose*"),
}


class Load(NamedTuple):
    per_s: float
    p50_ms: float
    p99_ms: float


@dataclass(frozen=True)
class Recorded:
    folder: Path
    capacity_per_s: float
    loads: tuple[Load, ...]
    """The open loads that were measured, rising."""
    inputs: tuple[str, ...] = tuple(INPUTS)

    @property
    def busy(self) -> Load:
        """The load that is nearest to 80 % of the capacity."""
        return min(self.loads, key=lambda load: abs(load.per_s - 0.8 * self.capacity_per_s))


def _rows(file: Path) -> list[dict[str, str]]:
    with file.open() as lines:
        return list(csv.DictReader(lines))


def _django(folder: Path, capacity: tuple[str, str], *loads: tuple[str, str]) -> Recorded:
    rows = {(row["run"], row["phase"]): row for row in _rows(DATA / "django" / "measured.csv")}
    measured = tuple(Load(*(float(rows[run][key]) for key in Load._fields)) for run in loads)
    return Recorded(folder, float(rows[capacity]["per_s"]), measured, tuple(INPUTS)[:6])


def _testbed(name: str) -> Recorded:
    rows = _rows(DATA / name / "measured.csv")
    closed = [float(row["rate_per_s"]) for row in rows if row["phase"].startswith("closed")]
    opened = [row for row in rows if not row["phase"].startswith("closed")]
    loads = sorted(Load(float(row["rate_per_s"]), float(row["p50_ms"]), float(row["p99_ms"])) for row in opened)
    return Recorded(DATA / name, sum(closed) / len(closed), tuple(loads))


SYSTEMS = {
    "Django, 3 workers": _django(DATA.parents[3] / "scenarios/django", ("A", "cap"), ("A", "low"), ("A", "mid")),
    "Django, 10 % sampled": _django(DATA / "django" / "workers-sampled", ("B", "cap"), ("B2", "low"), ("B", "mid")),
    "Django, 8 threads": _django(DATA / "django" / "threads", ("C", "cap"), ("C", "low"), ("C", "mid")),
} | {name: _testbed(name) for name in ("node-first", "node-second", "database", "shared-host")}


@cache
def fit(folder: Path, inputs: str) -> Fit:
    """Fit some of the files of a recording."""
    files = [file for pattern in INPUTS[inputs] for file in folder.glob(pattern)]
    if not inputs.startswith("10 %"):
        return sim.fit(files)
    with TemporaryDirectory() as scratch:
        (sample := Path(scratch, "sample.jsonl")).write_text(_every_tenth_trace(files[0]))
        return sim.fit(sample, *files[1:], sampled="10%")


def _every_tenth_trace(file: Path) -> str:
    messages = [json.loads(line) for line in pa.input_stream(str(file), compression="detect").read().splitlines()]
    for scope in (scope for message in messages for batch in message["resourceSpans"] for scope in batch["scopeSpans"]):
        scope["spans"] = [span for span in scope["spans"] if crc32(span["traceId"].encode()) % 10 == 0]
    return "\n".join(map(json.dumps, messages))


def at_rate(found: Fit, per_s: float) -> dict[str, str]:
    """Return the change that gives the scenario this many user requests a second."""
    recorded_per_s = sum(source.rate_per_s for source in explain(found.scenario.resolve("baseline")).sources)
    return {"run.load": f"{100 * per_s / recorded_per_s:.2f}%"}


def latencies_ms(found: Fit, per_s: float) -> tuple[float, float]:
    """Return the simulated p50 and p99 of all requests at this rate."""
    measured = sim.run(found.changed(at_rate(found, per_s)), workers=1, replications=3)._measured("baseline")
    return 1e3 * measured["latency_p50_ok_s"].value, 1e3 * measured["latency_p99_ok_s"].value
