"""Read the samples that k6 writes with `--out json` and `--out csv`. Source: the output of k6 1.2.3.

A sample of `http_req_duration` is stamped when the request ends. The output does not name the executor, so a test
counts as closed if the number of active virtual users (VUs) is steady, and no iteration was dropped.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

import msgspec
import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.json_values import timestamp_s
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, Text, parse_lines
from sim.importers.loadtests.stage import Stage
from sim.importers.loadtests.table import CsvTable, find_header, read_batches

NO_REQUESTS = "has no http_req_duration; must be the result of a test that sends HTTP requests"
_METRICS = ("http_req_duration", "vus", "vus_max", "iterations", "dropped_iterations")


Samples = dict[str, np.ndarray]
"""By metric, an array of shape (samples, 3): the time in seconds, the value, and 1 if the response was expected."""


def is_json(head: str) -> bool:
    """Return whether a file begins like the output of `--out json`."""
    first = head.lstrip().partition("\n")[0]
    return first.startswith("{") and bool(re.search(r'"type"\s*:\s*"(Metric|Point)"', first)) and '"metric"' in first


def is_csv(head: str) -> bool:
    """Return whether a file begins like the output of `--out csv`."""
    return find_header(head, _is_header) is not None


def _is_header(keys: Sequence[str]) -> bool:
    return {"metric_name", "timestamp", "metric_value"} <= set(keys)


class _Tags(msgspec.Struct):
    expected_response: str = ""
    status: str | int = ""


class _Sample(msgspec.Struct):
    time: str = ""
    value: float | None = None
    tags: _Tags | None = None


class _Line(msgspec.Struct):
    type: str
    metric: str
    data: _Sample


_decode_line = msgspec.json.Decoder(_Line, strict=False).decode


def _parse_json_line(text: str) -> tuple[float, ...]:
    line = _decode_line(text)
    if line.type != "Point" or line.metric not in _METRICS:
        return ()
    if not line.data.time or line.data.value is None:
        raise KeyError("value" if line.data.time else "time")
    outcome = _outcome(tags.expected_response, str(tags.status)) if (tags := line.data.tags) else 1
    return timestamp_s(line.data.time), line.data.value, outcome, _METRICS.index(line.metric)


def _by_metric(rows: np.ndarray) -> Samples:
    return {metric: rows[rows[:, 3] == number, :3] for number, metric in enumerate(_METRICS)}


def read_json(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) in the output of `k6 run --out json`."""
    dropped = DroppedRows()
    return dropped.report(_read_stages(_by_metric(parse_lines(text, _parse_json_line, 4, dropped)), source), source)


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) in the output of `k6 run --out csv`."""
    dropped = DroppedRows()
    samples = _by_metric(np.concatenate([_csv_rows(table) for table in read_batches(text, _is_header, dropped)]))
    return dropped.report(_read_stages(samples, source), source)


def _csv_rows(table: CsvTable) -> np.ndarray:
    if "" in (values := table.column_text("metric_value")):
        raise table.cell_error("metric_value", values.index(""), "must be a number; give the file as k6 wrote it")
    table = table.filter_rows([metric in _METRICS for metric in table.column_text("metric_name")])
    if not table.rows:
        return np.zeros((0, 4))
    expected, status = (
        table.column_text(key) if key in table else [""] * len(table.rows) for key in ("expected_response", "status")
    )
    outcomes = list(map(_outcome, expected, status, strict=True))
    metrics = list(map(_METRICS.index, table.column_text("metric_name")))
    return np.column_stack(
        [table.time_column_s("timestamp"), table.numeric_column("metric_value", is_required=True), outcomes, metrics]
    )


def _outcome(expected: str, status: str) -> int:
    """Return 1 for a success, -1 for a rejection by a rate limit, and 0 for any other failure."""
    is_ok = expected.lower() == "true" if expected else not status or status[0] in "23"
    return -1 if status == "429" else int(is_ok)


def _read_stages(samples: Samples, source: str) -> list[Stage]:
    return mark_rate_limited(_steady_stages(samples, source), int((samples["http_req_duration"][:, 2] < 0).sum()))


def _steady_stages(samples: Samples, source: str) -> list[Stage]:
    durations, vus = samples["http_req_duration"], samples["vus"]
    if not len(durations):
        raise DsimError(NO_REQUESTS)
    is_coarse = bool((durations[:, 0] == np.round(durations[:, 0])).all())
    latency_s = durations[:, 1] / 1000.0
    start_s = (_spread_within_seconds(durations[:, 0]) if is_coarse else durations[:, 0]) - latency_s
    requests = LoadTestRequests(start_s, latency_s, durations[:, 2] > 0.0)
    dropped = samples["dropped_iterations"]
    if len(dropped) and dropped[:, 1].max() > 1.0:
        # An arrival rate drops iterations one by one. Several at once were left when `maxDuration` ended a closed test.
        dropped = dropped[:0]
    if not len(dropped) and _is_closed_loop_test(vus):
        vus = vus[np.argsort(vus[:, 0], kind="stable")]
        sampled_s = vus[:, 0] + (0.5 if is_coarse else 0.0)
        nearest = np.searchsorted((sampled_s[1:] + sampled_s[:-1]) / 2.0, start_s)
        return cut_into_stages(replace(requests, users=np.maximum(vus[nearest, 1], 1.0)), source)
    per_iteration = len(durations) / max(samples["iterations"][:, 1].sum(), 1.0) if len(samples["iterations"]) else 1.0
    dropped_s = _spread_within_seconds(dropped[:, 0]) if is_coarse else dropped[:, 0]
    repeats = np.diff(np.round(np.cumsum(dropped[:, 1] * per_iteration)), prepend=0.0).astype(np.int64)
    workers = round(vus[:, 1].max()) if len(vus) else 0
    requests = replace(requests, dropped_s=np.repeat(dropped_s, repeats), max_in_flight=workers or None)
    # Arrival-rate executors start iterations at even intervals, which whole seconds cannot show.
    return cut_into_stages(replace(requests, paced=True if per_iteration < 1.05 else None), source)


def _spread_within_seconds(times_s: np.ndarray) -> np.ndarray:
    """Spread the samples of each whole second evenly over that second, in the order of the file."""
    order = np.argsort(times_s, kind="stable")
    _, first, inverse, counts = np.unique(times_s[order], return_index=True, return_inverse=True, return_counts=True)
    slots = counts.copy()
    if len(counts) > 2:  # a test begins and ends within a second, so those two are filled at the rate beside them
        slots[0], slots[-1] = counts[:2].max(), counts[-2:].max()
        first[0] -= slots[0] - counts[0]
    spread_s = np.empty(len(times_s))
    spread_s[order] = times_s[order] + (np.arange(len(times_s)) - first[inverse] + 0.5) / slots[inverse]
    return spread_s


def _is_closed_loop_test(vus: np.ndarray) -> bool:
    """Return whether a k6 test is closed-loop: its number of active virtual users follows a plan. With an arrival rate,
    that number goes up and down at random."""
    active = vus[np.argsort(vus[:, 0], kind="stable"), 1]
    if not len(active) or np.mean(active == 0.0) > 0.2:
        return False
    changes = np.sign(np.diff(active))
    turns = np.count_nonzero(np.diff(changes[changes != 0.0]))
    return bool(turns <= max(1.0, 0.05 * len(active)))
